# Reads which systems the host runs, has booted and has in its profile.
# uses: root.sh say.sh systems.sh specialisations.sh bootparts.sh
# global: current in_profile - the running system and that of the profile; set by links

# say_targets NAME=LINK...: prints where each existing link leads, with one readlink for all. Fails if it prints nothing.
say_targets() {
    local pair names='' targets target
    for pair; do
        shift
        [ -e "${pair#*=}" ] || continue
        names="$names ${pair%%=*}"
        set -- "$@" "${pair#*=}"
    done
    # readlink prints no line for a link that has just gone, and the others would get wrong names.
    [ $# -gt 0 ] && targets=$(exec readlink -f "$@") || return 1
    # shellcheck disable=SC2086 # a list of names
    set -- $names
    while IFS= read -r target; do
        case $1 in
        running) current=$target ;;
        profile) in_profile=$target ;;
        esac
        say "$1" "$target"
        shift
    done <<END
$targets
END
}

# links TOPLEVEL: prints where the links to the host's systems lead, and which parts of the wanted system need a reboot.
links() {
    local wanted="$1" booted="$root/run/booted-system" profile="$root/nix/var/nix/profiles/system" to_compare='' part
    current='' in_profile=''
    unwrap "$profile"
    [ "$unwrapped" = "$profile" ] || say wrapped yes
    set -- "running=$root/run/current-system" "booted=$booted" "profile=$unwrapped"
    # Who has booted a specialisation of the wanted system has chosen its kernel.
    if [ -e "$booted/kernel" ] && ! specialises "$booted" "$wanted"; then
        first_line "$booted/kernel-params" booted-kernel-params
        for part in kernel initrd kernel-modules; do set -- "$@" "booted-$part=$booted/$part"; done
        to_compare=$wanted
    fi
    say_targets "$@" || return 0
    [ -z "$to_compare" ] || say_unbooted needs-reboot "$to_compare"
}
