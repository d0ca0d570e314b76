# history: prints the generations of the system profile, oldest first, each as "NUMBER SECONDS
# TOPLEVEL LABEL", and which parts of the running system only a reboot brings.
history() {
    first_line /run/current-system/nixos-version label
    # shellcheck disable=SC2012 # Nix chose these names
    for link in $(ls -d /nix/var/nix/profiles/system-*-link 2>/dev/null | sort -V); do
        n=${link##*system-} n=${n%-link}
        case $n in '' | *[!0-9]*) continue ;; esac
        past=$(system_of "$link") version=
        [ -r "$past/nixos-version" ] && IFS= read -r version <"$past/nixos-version"
        say past "$n $(stat -c %Y "$link") $past $version"
        [ -z "${with_details:-}" ] || details_of "$past"
    done
    if [ -e /run/booted-system/kernel ] && [ -e /run/current-system/kernel ]; then
        for part in kernel initrd kernel-modules; do
            [ "$(readlink -f /run/booted-system/$part)" = "$(readlink -f /run/current-system/$part)" ] || say reboot-pending $part
        done
        [ "$(cat /run/booted-system/kernel-params 2>/dev/null)" = "$(cat /run/current-system/kernel-params 2>/dev/null)" ] || say reboot-pending kernel-params
    fi
    say history yes
}
