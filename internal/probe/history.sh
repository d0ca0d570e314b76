# Reads the host's past systems.
# uses: say.sh systems.sh bootparts.sh details.sh
# optional: with_details - not empty to describe each generation

# history: prints the generations of the system profile, each as "NUMBER SECONDS TOPLEVEL LABEL", the changes that deploys
# have recorded (see host.Change), and which parts of the running system only a reboot brings.
history() {
    local link made past n label
    first_line /run/current-system/nixos-version label
    # One process reads all links, because a host that upgrades itself can have hundreds.
    find /nix/var/nix/profiles/ -maxdepth 1 -type l -name 'system-*-link' -printf '%f %T@ %l\n' 2>/dev/null | while read -r link made past; do
        n=${link#system-} n=${n%-link}
        case $n in '' | *[!0-9]*) continue ;; esac
        if [ "${past%/*}" != /nix/store ] || [ -L "$past" ] || [ -e "$past/deploy-rs-activate" ]; then
            past=$(system_of "/nix/var/nix/profiles/$link")
        fi
        label=
        [ -r "$past/nixos-version" ] && IFS= read -r label <"$past/nixos-version"
        say past "$n ${made%.*} $past $label"
        [ -e "$past" ] || say past-gone yes
        [ -z "${with_details:-}" ] || details_of "$past"
    done
    [ ! -d /nix/var/nix/profiles/system-profiles ] ||
        find /nix/var/nix/profiles/system-profiles/ -maxdepth 1 -type l -name '*-*-link' -printf '%T@ %l %f\n' 2>/dev/null |
        while read -r made past link; do say other-profile "${made%.*} $past ${link%-*-link}"; done
    [ ! -f /nix/var/deploy-ssh-history ] || tail -c 100000 /nix/var/deploy-ssh-history | awk '{ print "change", $0 }'
    say_unbooted reboot-pending /run/current-system
    say history yes
}
