# leave_stamp: notes who brings $toplevel to this host; see origin_of. That happens before the switch, so the system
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
            case $name,$other in boot,*:back | *,"$kept:back") rm -f "$other" ;; esac
        fi
    done
    if [ "$rollback" = 1 ]; then
        true >>"$kept"
        kept=$kept:back
    fi
    printf '%s\n' "$stamp" >"$origins/.new" && mv -f "$origins/.new" "$kept"
)
