# Functions that compare a folder with its copy. They look at a bounded part of each, and leave out one that lies inside the other.
# uses: say.sh

# files_in FOLDER OTHER [FIRST]: prints the time and the name of each file, beginning with FIRST, and "failed" unless it has seen all.
files_in() {
    LC_ALL=C timeout -s KILL 3 find -H ${3:+"$3"} "$1" -xdev -samefile "$2" -prune -o -type f -printf '%T@ %P\n' 2>/dev/null || echo failed
}

# newest_file is an awk program. It prints the line of the newest among the first files.
# shellcheck disable=SC2016
newest_file='$1 + 0 > time || NR == 1 { time = $1 + 0; line = $0 } NR == 20000 { exit } END { print line }'

# judge_times is an awk program. It looks for a file that is not older than TIME. tar keeps only whole seconds.
# shellcheck disable=SC2016
judge_times='BEGIN { state = "outdated"; time = ENVIRON["TIME"] + 0 }
$1 == "failed" || NR > 200000 { state = ""; exit }
$1 + 0.001 >= time || $1 + 0 == int(time) { state = "complete"; exit }
END { print state }'

# copy_state OLD NEW: prints a danger.CopyState, or nothing if that is unknown.
copy_state() {
    local newest name inner first
    timeout -s KILL 3 test -e "$2" || return 0
    newest=$(files_in "$1" "$2" | awk "$newest_file")
    name=${newest#* } inner=$2/${1##*/} first=
    case $newest in
    '' | failed)
        if [ -d "$inner" ] && is_missing "$1" && [ "$(ls -A "$2")" = "${1##*/}" ]; then
            echo nested # mv has put the folder into one that was there
        elif [ -z "$newest" ]; then
            echo complete
        fi
        ;;
    *)
        [ ! -f "$2/$name" ] || first=$2/$name
        if [ -z "$first" ] && [ -f "$inner/$name" ]; then
            echo nested
        else
            files_in "$2" "$1" "$first" | TIME=${newest%% *} awk "$judge_times"
        fi
        ;;
    esac
}
