# The host keeps a file for each system, named like its store path, with the stamp of the deploy that brought it.
# NAME:back has that of a rollback to it. An empty file stands for a system that was here before the first deploy.
# They are in /nix, which also a host keeps that erases its root at each boot.
# uses: say.sh systems.sh
# global: origins
# global: record_file - set by find_record

origins=/nix/var/deploy-ssh-origins

# origin_of TOPLEVEL [LINK]: prints where a system came from. The link to it dates one of another tool.
origin_of() {
    [ -n "$1" ] && [ -d "$origins" ] || return 0
    find_record "$1"
    say_stamp origin "$1 deployed " "$record_file"
    say_stamp origin "$1 rolled-back " "$record_file:back"
    [ -e "$record_file" ] || [ -z "${2:-}" ] || say origin "$1 foreign $(stat -c %Y "$2" 2>/dev/null)"
}

# find_record TOPLEVEL: sets $record_file to the file for a system. A specialisation came with its base system.
find_record() {
    local other special
    record_file=$origins/${1##*/}
    [ -s "$record_file" ] || for other in "$origins"/*; do
        for special in "${1%/*}/${other##*/}"/specialisation/*; do
            [ ! -s "$record_file" ] && leads_to "$special" "$1" && record_file=$other
        done
    done
}

# say_stamp NAME PREFIX FILE [LIMIT]: prints the deploy record in a file, unless it is too long. Its matches follow, each after a tab.
say_stamp() {
    local record match
    [ -f "$3" ] && [ -r "$3" ] && {
        IFS= read -r record && [ ${#record} -le "${4:-4000}" ] || return
        while IFS= read -r match; do record="$record	$match"; done
        say "$1" "$2$record"
    } <"$3"
}
