# Functions that list a folder and its copy, for danger.CopyFacts. They look at a bounded part of each, and leave out one that
# lies inside the other.
# uses: say.sh

# find_in SECONDS TESTS: runs find on the paths of its input, and prints "TYPE DEVICE:INODE TIME SIZE PATH" for each entry. It adds
# "unread" if find has failed, or "late" if the time has run out.
find_in() {
    # shellcheck disable=SC2016
    tr '\n' '\0' | TESTS=$2 LC_ALL=C timeout -s KILL "$1" xargs -0 -r sh -fc 'exec find -H "$@" $TESTS ! -name "*
*" -printf "%y %D:%i %T@ %s %p\n"' sh 2>/dev/null
    case $? in 0) ;; 123) echo unread ;; *) printf '\nlate\n' ;; esac
}

# rank_entries is an awk program. It puts a rank before each entry of some folders, so that the lowest ranks are a fair sample:
# each folder's newest and largest file, and then the same number of random entries from every folder.
# shellcheck disable=SC2016
rank_entries='
function rank(   i) {
    for (i = 1; i <= files; i++) print (i == newest || i == largest ? 0 : 1 + int(rand() * files)), file[i]
    for (i = 1; i <= folders; i++) print 1 + int(rand() * folders), folder[i]
    files = folders = 0
}
BEGIN { srand(1) }
NF < 5 { if (NF) print 0, "part"; next }
$2 == ENVIRON["OTHER"] || index($2, ENVIRON["DEVICE"] ":") != 1 && $1 == "d" { next }
{ parent = substr($0, index($0, "/")); sub("/[^/]*$", "", parent) }
parent != last { rank(); last = parent }
$1 == "d" { folder[++folders] = $0 }
$1 == "f" {
    file[++files] = $0
    if (files == 1 || $3 + 0 > time) { newest = files; time = $3 + 0 }
    if (files == 1 || $4 + 0 > size) { largest = files; size = $4 + 0 }
}
END { rank() }'

# take_sample is an awk program. It keeps the first files and folders of a level, and says if it has left any out.
# shellcheck disable=SC2016
take_sample='
{ sub("^[0-9]+ ", "") }
$1 == "f" && ++files <= 1000 || $1 == "d" && ++folders <= 300 { print; next }
{ part = 1 }
END { if (part) print "part" }'

# survey FOLDER OTHER: prints lines of find_in for its files, and "part" unless those are all. It goes level by level, with a
# sample of each. The smallest folders of a level come first, so that a huge one only uses up its own time.
survey() {
    local folders device other depth level
    if [ -f "$1" ]; then
        lines "$1" | find_in 4 '-maxdepth 0'
        return
    fi
    folders=$1 depth=0
    device=$(stat -L -c %d -- "$1") other=$(stat -L -c %d:%i -- "$2" 2>/dev/null)
    while [ -n "$folders" ] && [ $((depth += 1)) -le 10 ]; do
        level=$(lines "$folders" | find_in 4 '-mindepth 1 -maxdepth 1' | DEVICE=$device OTHER=$other awk "$rank_entries" | sort -s -n -k1,1 | awk "$take_sample")
        lines "$level" | grep -v '^d '
        folders=$(lines "$level" | grep '^d ' | sort -n -k4,4 | cut -d' ' -f5-)
    done
    [ -z "$folders" ] || echo part
}

# names_in_copy is an awk program. It prints where the files of OLD would be in NEW, also if they went one level too deep.
# shellcheck disable=SC2016
names_in_copy='
BEGIN { old = ENVIRON["OLD"]; inner = old; sub(".*/", "/", inner) }
$1 == "f" { name = substr($0, index($0, "/") + length(old)); print ENVIRON["NEW"] name; print ENVIRON["NEW"] inner name }'

# say_copy OLD NEW: prints nothing if there is no copy, or if a file system doesn't answer.
say_copy() {
    local original
    exists "$2" || return 0
    if is_missing "$1"; then
        original=gone
    else
        exists "$1" || return 0
        original=$(survey "$1" "$2")
    fi
    say_of copy "$1" "$2"
    lines "$original" | sed 's/^/original /'
    {
        survey "$2" "$1" | grep '^f ' | sort -rn -k3,3 | sed 100q
        lines "$original" | OLD=$1 NEW=$2 awk "$names_in_copy" | find_in 30 '-maxdepth 0 -type f'
    } | sed 's/^/copied /'
}

# add_up is an awk program. It turns lines "TIME SIZE" into "FILES BYTES NEWEST", and adds "part" after any other line.
# shellcheck disable=SC2016
add_up='
NF == 2 { files++; bytes += $2; if ($1 + 0 > newest) newest = $1 + 0; next }
{ part = " part" }
END { if (files || !part) printf "%.0f %.0f %.0f%s\n", files, bytes, int(newest), part }'

# say_extent FOLDER OTHER: counts the files of the first folder for a few seconds.
say_extent() {
    exists "$2" || set -- "$1" /dev/null
    if ! is_missing "$1"; then
        LC_ALL=C timeout -s KILL 4 find -H "$1" -xdev -samefile "$2" -prune -o -type f -printf '%T@ %s\n' 2>/dev/null || printf '\n\n'
    fi | awk "$add_up" | each_of extent "$1"
}

# say_owner FOLDER: names the user who has the most of its first files.
say_owner() {
    timeout -s KILL 4 find -H "$1" -xdev -type f -printf '%u\n' 2>/dev/null |
        awk '++files[$0] > files[owner] { owner = $0 } NR == 2000 { exit } END { print owner }' | each_of owner "$1"
}
