# The host keeps a file for each system, named like its store path, with the stamp of the deploy that brought it.
# NAME:back has that of a rollback to it. An empty file stands for a system that was here before the first deploy.
# They are in /nix, which also a host keeps that erases its root at each boot.
# uses: say.sh systems.sh
# global: origins

origins=/nix/var/deploy-ssh-origins

# origin_of TOPLEVEL [LINK]: prints where a system came from. The link to it dates one of another tool.
origin_of() {
    local kept other special
    [ -n "$1" ] && [ -d "$origins" ] || return 0
    kept=$origins/${1##*/}
    # A specialisation came with its base system.
    [ -s "$kept" ] || for other in "$origins"/*; do
        for special in "${1%/*}/${other##*/}"/specialisation/*; do
            [ ! -s "$kept" ] && leads_to "$special" "$1" && kept=$other
        done
    done
    say_stamp "$1 deployed" "$kept"
    say_stamp "$1 rolled-back" "$kept:back"
    [ -e "$kept" ] || [ -z "${2:-}" ] || say origin "$1 foreign $(stat -c %Y "$2" 2>/dev/null)"
}

# say_stamp PREFIX FILE: prints the deploy record in a file, unless it is too long.
say_stamp() {
    local line
    [ -f "$2" ] && [ -r "$2" ] && IFS= read -r line <"$2" && [ ${#line} -le 4000 ] && say origin "$1 $line"
}
