# Compares the parts of systems that only a boot brings.
# uses: root.sh say.sh systems.sh
# global: changed - set by changed_parts

# changed_parts SYSTEM OTHER [PART...]: sets $changed to the parts that only a boot brings, and in which two systems differ.
# host.Unbooted does the same for a system that the host doesn't have.
changed_parts() {
    local one_system="$1" other_system="$2" part
    changed=''
    shift 2
    [ $# -gt 0 ] || set -- kernel initrd kernel-modules kernel-params
    for part; do
        if [ "$part" = kernel-params ]; then
            ! same_params "$one_system" "$other_system" || continue
        else
            [ -e "$one_system/$part" ] || [ -e "$other_system/$part" ] || continue
            ! leads_to "$one_system/$part" "$other_system/$part" || continue
        fi
        changed="$changed $part"
    done
}

# say_unbooted NAME SYSTEM: prints as facts which parts of a system the host has not booted.
say_unbooted() {
    local part
    [ -e "$root/run/booted-system/kernel" ] && [ -e "$2/kernel" ] || return 0
    changed_parts "$root/run/booted-system" "$2"
    for part in $changed; do say "$1" "$part"; done
}
