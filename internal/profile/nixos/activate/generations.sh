# Removes the generations $surplus around a run of the boot loader, which makes its menu from their links. Until the
# loader has ended well the links only have other names, so they still protect what the old menu starts: each link in
# this folder is a root of the garbage collector.
profiles=/nix/var/nix/profiles

# hide_generations: takes them out of the boot loader's sight.
hide_generations() {
    for number in $surplus; do
        [ -L "$profiles/system-$number-link" ] || continue
        [ "$(readlink $profiles/system)" != "system-$number-link" ] || continue
        mv -T "$profiles/system-$number-link" "$profiles/deploy-ssh-removed-$number" || return 1
    done
}

# restore_generations: brings them back after a failure, and their entries, which the loader may have removed.
restore_generations() {
    for number in $surplus; do
        [ ! -L "$profiles/deploy-ssh-removed-$number" ] || mv -T "$profiles/deploy-ssh-removed-$number" "$profiles/system-$number-link"
    done
    "$toplevel/bin/switch-to-configuration" boot 9>&- && rm -f /run/deploy-ssh/unmade-entry
}
