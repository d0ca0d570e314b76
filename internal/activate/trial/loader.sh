# Functions that put the trial's entries into the boot loader and take them out again. The note names the loader and its folder,
# so that any later deploy can clean up, whatever has become of the host's configuration.
#
# uses: probe/root.sh
# global: trial_note trial_script trial_log trial_roots - our files outside the loader's folder
# global: trial_loader trial_folder trial_esp trial_files - set by read_trial_note
trial_note=$root/nix/var/deploy-ssh-trial
# The host runs this script by itself, and logs what it did. The roots keep the fallbacks from the garbage collector.
trial_script=$trial_note.sh trial_log=$trial_note.log trial_roots=$root/nix/var/nix/gcroots/deploy-ssh.trial

# read_trial_note: sets $trial_loader, $trial_folder, $trial_esp and $trial_files. Fails without a usable note.
read_trial_note() {
    [ -r "$trial_note" ] && read -r trial_loader trial_folder <"$trial_note" || return 1
    trial_esp=$(sed -n 2p "$trial_note") # earlier releases wrote one line
    trial_esp=${trial_esp:-$trial_folder} trial_files=$trial_folder/deploy-ssh-trial
    case $trial_loader,$trial_folder in grub,/* | systemd-boot,/*) ;; *) false ;; esac
}

# set_next_entry [TITLE]: writes next_entry to grubenv, or removes it. GRUB needs the file to keep its size, padded with "#".
set_next_entry() {
    local grubenv lines size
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

# rewrite FILE COMMAND...: replaces a file by what a command makes of it. A crash leaves the old or the new file.
rewrite() {
    local file
    file=$1
    shift
    cp -p "$file" "$file.deploy-ssh-trial" && "$@" <"$file" >"$file.deploy-ssh-trial" &&
        sync "$file.deploy-ssh-trial" && mv -f "$file.deploy-ssh-trial" "$file"
}

# without_our_entries and with_entries FILE...: print a grub.cfg without our part, or with the entries in these files as our part.
without_our_entries() { sed '/^### BEGIN deploy-ssh-trial$/,/^### END deploy-ssh-trial$/d'; }
with_entries() { without_our_entries && echo '### BEGIN deploy-ssh-trial' && cat "$@" && echo '### END deploy-ssh-trial'; }

# prefer_fallbacks: makes the fallbacks' entries the default of a loader.conf. The previous system sorts first until it has used
# up its one try. Not bootctl set-default, which would outlive us and override every later nixos-rebuild.
prefer_fallbacks() {
    awk '$0 == "default deploy-ssh-trial-*" { next } $1 == "default" || $1 == "preferred" { printf "#deploy-ssh-trial " } 1' &&
        echo 'default deploy-ssh-trial-*'
}

# arm_entries FIRST: puts all staged entries into the menu, and has the loader go on with FIRST. Each entry starts only once, in
# the order deploy-ssh-trial, -previous and -booted, and the last one stays. Without fallbacks, NixOS's default follows the trial.
arm_entries() {
    local entries first
    first=$1 entries=$trial_folder/loader/entries
    set -- "$trial_files/entry"
    [ ! -s "$trial_files/previous" ] || set -- "$@" "$trial_files/previous" "$trial_files/booted"
    if [ "$trial_loader" = grub ]; then
        [ -e "$trial_folder/grubenv" ] || : >"$trial_files/made-grubenv"
        rewrite "$trial_folder/grub.cfg" with_entries "$@" && set_next_entry "$first"
        return
    fi
    if [ -s "$trial_files/previous" ]; then
        rm -f "$entries"/deploy-ssh-trial-*.conf && cp "$2" "$entries/deploy-ssh-trial-previous+1.conf" &&
            cp "$3" "$entries/deploy-ssh-trial-booted.conf" && sync -f "$entries" &&
            rewrite "$trial_esp/loader/loader.conf" prefer_fallbacks && sync -f "$trial_esp" || return
    fi
    # The loader renames a file with a counter when it starts it, so this one shows whether the trial has begun.
    [ "$first" != deploy-ssh-trial ] || { cp "$1" "$entries/deploy-ssh-trial+1.conf" && bootctl set-oneshot deploy-ssh-trial.conf; }
}

# arm_trial: has the loader start the first staged entry at the next boot, and only then.
arm_trial() {
    local first
    if read_trial_note && [ -s "$trial_files/entry" ]; then
        first=deploy-ssh-trial
    elif [ -s "${trial_files:-}/previous" ]; then
        first=deploy-ssh-trial-previous
    else
        echo 'the files of the trial boot are gone' >&2
        return 1
    fi
    [ -e "$trial_files/armed" ] || { arm_entries $first && : >"$trial_files/armed" && sync -f "$trial_files"; }
}

# disarm_trial: has the loader start NixOS's default entry again. It leaves a one-time entry of somebody else alone.
disarm_trial() {
    if [ "$trial_loader" = grub ]; then
        if grep -Eqs '^next_entry=(deploy-ssh-trial.*)?$' "$trial_folder/grubenv"; then set_next_entry; fi
        return
    fi
    if cat "$root"/sys/firmware/efi/efivars/LoaderEntryOneShot-* 2>/dev/null | tr -d '\0' | grep -aq deploy-ssh-trial; then
        bootctl set-oneshot '' || return
    fi
    if grep -qs deploy-ssh-trial "$trial_esp/loader/loader.conf"; then
        rewrite "$trial_esp/loader/loader.conf" sed -e '/^default deploy-ssh-trial-\*$/d' -e 's/^#deploy-ssh-trial //' &&
            sync -f "$trial_esp"
    fi
}

# remove_trial: removes all that a trial boot has put into the boot loader, and then its note.
remove_trial() {
    if read_trial_note; then
        disarm_trial || return
        if [ "$trial_loader" = grub ]; then
            if grep -qsx '### BEGIN deploy-ssh-trial' "$trial_folder/grub.cfg"; then rewrite "$trial_folder/grub.cfg" without_our_entries || return; fi
            if [ -e "$trial_files/made-grubenv" ] && ! grep -qs = "$trial_folder/grubenv"; then rm -f "$trial_folder/grubenv"; fi
        fi
        rm -rf "$trial_folder"/loader/entries/deploy-ssh-trial*.conf "$trial_folder/grub.cfg.deploy-ssh-trial" \
            "$trial_esp/loader/loader.conf.deploy-ssh-trial" "$trial_files" || return
        [ ! -d "$trial_folder" ] || sync -f "$trial_folder"
    fi
    rm -rf "$trial_script" "$trial_log" "$trial_roots" "$trial_note"
}
