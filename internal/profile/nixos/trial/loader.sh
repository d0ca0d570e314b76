# Functions that put the trial's entry into the boot loader and take it out again. The note names the loader and its folder,
# so that any later deploy can clean up, whatever has become of the host's configuration.
trial_note=${root:-}/nix/var/deploy-ssh-trial

# read_trial_note: sets $trial_loader, $trial_folder and $trial_files. Fails without a usable note.
read_trial_note() {
    [ -r "$trial_note" ] && read -r trial_loader trial_folder <"$trial_note" || return 1
    trial_files=$trial_folder/deploy-ssh-trial
    case $trial_loader,$trial_folder in grub,/* | systemd-boot,/*) ;; *) false ;; esac
}

# set_next_entry [TITLE]: writes next_entry to grubenv, or removes it. GRUB needs the file to keep its size, padded with "#".
set_next_entry() {
    grubenv=$trial_folder/grubenv size=1024
    [ ! -s "$grubenv" ] || size=$(stat -L -c %s "$grubenv")
    lines=$(
        echo '# GRUB Environment Block'
        [ ! -s "$grubenv" ] || sed -e 1d -e '/^next_entry=/d' -e '/^#*$/d' "$grubenv"
        [ -z "${1:-}" ] || echo "next_entry=$1"
    )
    [ ${#lines} -lt "$size" ] || { echo "$grubenv is full" >&2; return 1; }
    { printf '%s\n' "$lines" && head -c "$size" /dev/zero | tr '\0' '#'; } 2>/dev/null |
        dd of="$grubenv" bs="$size" count=1 iflag=fullblock conv=notrunc,fsync status=none
}

# rewrite_grub_menu [FILE]: replaces our part of grub.cfg by the file, or removes it. A crash leaves the old or the new menu.
rewrite_grub_menu() {
    menu=$trial_folder/grub.cfg
    cp -p "$menu" "$menu.deploy-ssh-trial" &&
        awk '/^### BEGIN deploy-ssh-trial$/ && FILENAME == ARGV[1] { ours = 1 } !ours || FILENAME != ARGV[1]; /^### END deploy-ssh-trial$/ { ours = 0 }' \
            "$menu" "$@" >"$menu.deploy-ssh-trial" &&
        sync "$menu.deploy-ssh-trial" && mv -f "$menu.deploy-ssh-trial" "$menu"
}

# arm_trial: has the loader start the trial's entry at the next boot, and only then. Not bootctl set-default, which would
# outlive us and override every later nixos-rebuild.
arm_trial() {
    if ! read_trial_note || [ ! -s "$trial_files/entry" ]; then
        echo 'the files of the trial boot are gone' >&2
        return 1
    fi
    [ ! -e "$trial_files/armed" ] || return 0
    if [ "$trial_loader" = grub ]; then
        [ -e "$trial_folder/grubenv" ] || : >"$trial_files/made-grubenv"
        rewrite_grub_menu "$trial_files/entry" && set_next_entry deploy-ssh-trial
    else
        cp "$trial_files/entry" "$trial_folder/loader/entries/deploy-ssh-trial.conf" && bootctl set-oneshot deploy-ssh-trial.conf
    fi && : >"$trial_files/armed" && sync -f "$trial_files"
}

# remove_trial: removes all that a trial boot has put into the boot loader, and then its note. It leaves a one-time entry of
# somebody else alone.
remove_trial() {
    read_trial_note || { rm -f "$trial_note"; return; }
    if [ "$trial_loader" = grub ]; then
        if grep -Eqs '^next_entry=(deploy-ssh-trial)?$' "$trial_folder/grubenv"; then set_next_entry || return; fi
        if grep -qsx '### BEGIN deploy-ssh-trial' "$trial_folder/grub.cfg"; then rewrite_grub_menu || return; fi
        if [ -e "$trial_files/made-grubenv" ] && ! grep -qs = "$trial_folder/grubenv"; then rm -f "$trial_folder/grubenv"; fi
        rm -f "$trial_folder/grub.cfg.deploy-ssh-trial"
    else
        if cat "${root:-}"/sys/firmware/efi/efivars/LoaderEntryOneShot-* 2>/dev/null | tr -d '\0' | grep -aq deploy-ssh-trial; then
            bootctl set-oneshot '' || return
        fi
        rm -f "$trial_folder/loader/entries/deploy-ssh-trial.conf" || return
    fi
    rm -rf "$trial_files" || return
    [ ! -d "$trial_folder" ] || sync -f "$trial_folder"
    rm -f "$trial_note"
}
