# Records on the host who deploys a system.
#
# uses: history.sh
# uses: probe/origin.sh probe/systems.sh
# input: toplevel - the system
# input: stamp - the deploy record, or nothing
# input: rollback - 1 if the deploy is a rollback
# input: state_version - the version of what deploy-ssh leaves on a host
# global: change_recorded - yes once the history has this run
change_recorded=no

# record_deploy test|boot: comes before each switch of a run, but adds to the history only once.
record_deploy() {
    if [ $change_recorded = no ]; then record_change "$1" 9>&-; fi
    change_recorded=yes
    leave_stamp "$1" 9>&- 2>/dev/null || echo "deploy-ssh: could not note in $origins who deploys this system"
}

# leave_stamp test|boot: notes who brings $toplevel to this host; see origin_of. That happens before the switch, so the system
# never runs without it. If the switch fails, the note is about a system that nobody asks about.
leave_stamp() (
    [ -n "$stamp" ] || exit 0
    umask 022 # a status needs no root
    [ -s /nix/var/deploy-ssh-version ] || echo "$state_version" >/nix/var/deploy-ssh-version
    if [ ! -d "$origins" ]; then
        mkdir -p "$origins" || exit 1
        readlink -e /run/current-system /nix/var/nix/profiles/system-*-link | while read -r system; do
            unwrap "$system" && system=$unwrapped
            true >>"$origins/${system##*/}"
        done
    fi
    kept=$origins/${toplevel##*/}
    for other in "$origins"/*; do
        system=${other##*/}
        if [ ! -e "${toplevel%/*}/${system%:back}" ]; then
            rm -f "$other"
        elif [ "$rollback" = 0 ]; then
            # A deploy ends a rollback when it gets to its boot entry.
            case $1,$other in boot,*:back | *,"$kept:back") rm -f "$other" ;; esac
        fi
    done
    if [ "$rollback" = 1 ]; then
        true >>"$kept"
        kept=$kept:back
    fi
    printf '%s\n' "$stamp" >"$origins/.new" && exec mv -f "$origins/.new" "$kept"
)
