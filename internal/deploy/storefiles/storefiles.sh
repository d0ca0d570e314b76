# Lists folders and reads files of the store $store for a comparison of two systems. $calls says which. It writes nothing, and
# works with the tools of GNU and of macOS. The number of processes doesn't grow with that of the files.
# uses: probe/journal.sh probe/services.sh probe/store.sh
# input: store calls
# input: most_texts most_digested - limits in bytes; see package files

LC_ALL=C
export LC_ALL
unset QUOTING_STYLE TIME_STYLE BLOCK_SIZE LS_BLOCK_SIZE CLICOLOR_FORCE
set -f
newline='
'

# each COMMAND…: calls it with the lines of its input.
each() { tr '\n' '\000' | xargs -0 -r "$@"; }

# list MOST PATH… [EXPRESSION]: prints a line of ls for each of the first MOST entries, and "listed". No link is followed: one can lead to any
# file system.
list() {
    local most
    most=$1
    shift
    find "$@" -print0 2>/dev/null | tr '\n\000' '\000\n' | head -n "$most" | tr '\n\000' '\000\n' | xargs -0 -r ls -ldn || echo failed
    echo listed
}

# bounded MOST CALLS: prints the first MOST lines of some calls, and "end".
bounded() {
    eval "$2" 2>/dev/null | head -n "$1"
    echo end
}

sums() {
    if command -v sha256sum >/dev/null; then each sha256sum; else each shasum -a 256; fi
}

# contents MOST ROOM PATHS: prints the real path of each, then "folder|text|digest|size SIZE PATH" for each folder and world-readable
# file in the store, the digests in that order, a line "texts" and the texts, one after the other. MOST bounds each text, and ROOM
# the size of all digested files.
contents() {
    local most_text room digest_room real files
    most_text=$1 room=$most_texts digest_room=$2 IFS=$newline
    real=$(for file in $3; do
        [ -e "$file" ] || file=/
        printf '%s\n' "$file"
    done | each readlink -f) || return
    printf '%s\n' "$real"
    files=$(for line in $(printf '%s\n' "$real" | grep "^$store/" | each ls -ldn); do
        IFS=' '
        # shellcheck disable=SC2086 # the fields of the line
        set -- $line
        size=$5 how=size
        case $1 in
        (d*) how=folder ;;
        (-??????r*)
            if [ "$size" -le "$most_text" ] && [ "$size" -le "$room" ]; then
                room=$((room - size)) how=text
            elif [ "$size" -le "$most_digested" ] && [ "$size" -le "$digest_room" ]; then
                digest_room=$((digest_room - size)) how=digest
            fi
            ;;
        (*) continue ;;
        esac
        printf '%s %s %s\n' "$how" "$size" "$store/${line#* "$store"/}"
    done)
    [ -z "$files" ] || printf '%s\n' "$files"
    printf '%s\n' "$files" | sed -n 's/^digest [0-9]* //p' | sums | sed 's/^\\//; s/ .*//; s/^/sum /'
    echo texts
    printf '%s\n' "$files" | sed -n 's/^text [0-9]* //p' | each cat
}

# system TOPLEVEL: prints its version, its closure, the size of each path and an empty line.
system() {
    local label closure
    label=
    [ -r "$1/nixos-version" ] && IFS= read -r label <"$1/nixos-version"
    printf '%s\n' "$label"
    choose_store
    closure=$(nix-store -qR "$1") || return
    printf '%s\n' "$closure"
    printf '%s\n' "$closure" | each nix-store -q --size && echo
}

graph() {
    choose_store
    nix-store --query --graph "$@"
}

# user_units: prints "user NAME UNIT STATE" for the units from /etc of each user whose id it reads.
user_units() {
    while read -r uid; do timeout 10 getent passwd "$uid" || echo "$uid:x:$uid:$uid:"; done | while IFS=: read -r user _ uid gid _; do
        shown=$(timeout -k 1 10 setpriv --reuid "$uid" --regid "$gid" --clear-groups -- env -i XDG_RUNTIME_DIR="/run/user/$uid" \
            "$(command -v systemctl)" --user --state=active,activating,failed --property=Id,ActiveState,FragmentPath show '*' </dev/null 2>/dev/null) ||
            echo "unread-user $user"
        printf '%s\n' "$shown" | head -c 1000000 | user=$user awk -v RS= -F '\n' '/FragmentPath=\/etc\/systemd\/user\// {
            for (i = 1; i <= NF; i++) value[substr($i, 1, index($i, "=") - 1)] = substr($i, index($i, "=") + 1)
            print "user", ENVIRON["user"], value["Id"], value["ActiveState"]
        }'
    done
}

# inactive_units: prints each as "inactive UNIT CONDITION-RESULT". It leaves out systemd's own, those that an ExecCondition has
# skipped, and those that another unit replaces, as a display manager does with a getty.
inactive_units() {
    # shellcheck disable=SC2046 # a list of names
    set -- $(SYSTEMD_COLORS=0 systemctl list-units --state=inactive --full --plain --no-legend --no-pager |
        awk '$2 == "loaded" && $1 !~ /^systemd-|[.](target|device|slice)$/ { print $1 }')
    [ $# = 0 ] || systemctl --property=Id,ConditionResult,ConflictedBy,Result show -- "$@" | awk "$read_properties"'
        is["Result"] == "success" && is["ConflictedBy"] == "" { print "inactive", is["Id"], is["ConditionResult"] }'
}

# units USERS SERVICES: prints the state of each unit that is not inactive, describes some services, and prints what an interrupted
# switch has left to do. If USERS is true, it also asks the service managers of users.
units() {
    local states action
    states=$(SYSTEMD_COLORS=0 systemctl list-units --full --plain --no-legend --no-pager) || return
    printf '%s\n' "$states" | sed 's/^/unit /'
    inactive_units
    [ "$1" != true ] || printf '%s\n' "$states" | sed -n 's/^user@\([0-9]*\)\.service  *loaded  *active .*/\1/p' | user_units
    say_services "$2" || echo inputs-unread
    for action in start restart reload; do
        [ ! -f "/run/nixos/$action-list" ] || sed "s/^/$action /" "/run/nixos/$action-list"
        echo
    done
    [ "$(readlink -f /etc/systemd/system)" = "$(readlink -f /run/current-system/etc/systemd/system)" ] || echo diverged
    echo end
}

command -v find >/dev/null || { echo "the host has no find" >&2; exit 127; }
pack='cat'
command -v gzip >/dev/null && pack='gzip -1'
echo "$pack"
eval "$calls" | $pack | base64 | tr -d '\n'
