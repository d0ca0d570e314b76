# Makes room on the boot partition, for a deploy and for gc. The installer makes its menu from the generations' links. Until it has
# ended well, the links of deleted generations only have other names, so they still protect what the old menu starts: each link in
# their folder is a root of the garbage collector.
#
# uses: profile.sh
# uses: closure/collect/reserve.sh probe/installer.sh
# input: toplevel installer_of - the system of the default entry, and the one whose boot loader is installed if that is another
# input: surplus - the generations to delete
# input: delete_first - kernels that the installer would delete too late to make room
# input: can_restore - 1 if running the installer with all generations is not known to do harm

# remove_leftovers: deletes the temporary files of an installer that has failed. Half a kernel fills the partition, and
# systemd-boot's installer fails for as long as its loader.tmp exists. The lock keeps us from those of a running installer.
remove_leftovers() {
    local folder file
    read_installer "${installer_of:-$toplevel}"
    [ -n "$installer_facts" ] || return 0
    while IFS='|' read -r _ folder _; do
        for file in "$folder/loader/loader.tmp" "$folder/grub/grub.cfg.tmp" "$folder"/kernels/*.tmp \
            "$folder"/extlinux/extlinux.conf.tmp* "$folder"/nixos/*.tmp.[0-9]* "$folder"/EFI/nixos/*.tmp; do
            [ -e "$file" ] && mkdir -p /run/nixos && flock -n /run/nixos/switch-to-configuration.lock rm -rf "$file"
        done
    done <<END
$installer_facts
END
}

# hide_uninstalled: lanzaboote writes every missing entry before it deletes anything, so on a full partition it would never make room.
# This shows it only the generations that have their entry. remove_leftovers has read the installer.
hide_uninstalled() {
    local link number esp="${installer_facts##*|}"
    case $installer_facts in lanzaboote*) ;; *) return 0 ;; esac
    for link in "$profiles"/system-*-link; do
        number=${link##*system-} number=${number%-link}
        set -- "$esp/EFI/Linux/nixos-generation-$number"-*.efi
        [ -e "$1" ] || mv -T "$link" "$profiles/deploy-ssh-hidden-$number"
    done
}

# show_uninstalled: undoes hide_uninstalled, also that of a run which was killed.
show_uninstalled() {
    local link
    for link in "$profiles"/deploy-ssh-hidden-*; do
        [ ! -L "$link" ] || mv -nT "$link" "$profiles/system-${link##*-}-link"
    done
}

# hide_generations: takes the surplus generations out of the installer's sight, but never the current one.
hide_generations() {
    local number
    use_reserve
    for number in $surplus; do
        [ -L "$profiles/system-$number-link" ] || continue
        [ "$(readlink "$profiles/system")" != "system-$number-link" ] || continue
        if ! mv -T "$profiles/system-$number-link" "$profiles/deploy-ssh-removed-$number"; then
            restore_generations
            return 1
        fi
    done
    # shellcheck disable=SC2086 # a list of plain paths
    [ -z "$delete_first" ] || rm -f $delete_first || :
}

# restore_generations: brings them back after a failure, and their entries, which the loader may have removed. It runs the
# installer again only if $can_restore says that this is not known to do harm.
restore_generations() {
    local number
    for number in $surplus; do
        [ ! -L "$profiles/deploy-ssh-removed-$number" ] || mv -T "$profiles/deploy-ssh-removed-$number" "$profiles/system-$number-link"
    done
    remove_leftovers
    [ "$can_restore" = 1 ] && "$toplevel/bin/switch-to-configuration" boot 9>&- && rm -f /run/deploy-ssh/unmade-entry
}
