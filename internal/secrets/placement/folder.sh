# The folder of secrets, with what a deploy notes there until it has ended well:
#   .new           files that are not whole yet
#   .late          "NAME OWNER GROUP MODE" for those whose owner or group the host doesn't have yet; see nix/secrets.nix
#   .own           what gives those their owners
#   .unproven      the secrets that a failed deploy has left, as `identify` prints them; each stays until its file is replaced
#   .old/placed    the files that we have placed, in the same way
#   .old/text      what the secrets were before; below .outside, by their paths, those that are not in this folder
#   .old/system    the system that ran then
#   .old/units     "UNIT RUN" for each that uses a changed secret: its last start before the change, or - if it was down
#   .old/running   the RUN of each unit that ran at the change, or when the old secrets came back
#   .old/restarted "UNIT STATE RUN" for each that we have restarted since, with those that systemd stops with them
#   .old/failed    the units that had failed before the first of these restarts, and at each try since
#   .old/again     as .old/units, after the old secrets came back
#   .old/mixed     exists if a change has followed one that had not ended well, or a cut-off try of its own
# Only root can change anything in it.

# enter: goes to the folder, and makes it if $1 is make. It is in memory that is never swapped, where a host may
# have that. A mount in a session with mounts of its own would be seen by nobody else.
enter() {
    if [ "$1" = make ] && [ ! -e "$secrets_folder" ] && [ ! -L "$secrets_folder" ]; then
        mkdir -m 711 "$secrets_folder" || return
        if [ "$(readlink /proc/self/ns/mnt)" = "$(readlink /proc/1/ns/mnt)" ]; then
            mount -t ramfs -o mode=711,nosuid,nodev,noexec deploy-ssh "$secrets_folder" 2>/dev/null
        fi
    fi
    # shellcheck disable=SC3067 # every sh knows -O
    if [ ! -O "$secrets_folder" ] || [ "$(stat -c '%a %F' "$secrets_folder")" != '711 directory' ]; then
        echo "$secrets_folder is not the folder that deploy-ssh makes: $(stat -c '%U, mode %a, %F' "$secrets_folder"); remove it" >&2
        return 1
    fi
    cd "$secrets_folder" || return
}

# exists DATABASE NAME: whether the host has this user or group. Root and a number always exist.
exists() { case $2 in root) ;; *[!0-9]*) getent "$1" "$2" >/dev/null ;; esac; }

# resolve: makes $owner and $group root where the host doesn't have them yet. Then it fails.
resolve() {
    unknown=0
    exists passwd "$owner" || owner=0 unknown=1
    exists group "$group" || group=0 unknown=1
    return $unknown
}

# own FILE: gives it $owner, $group and $mode.
own() { chown "$owner:$group" "$1" && chmod "$mode" "$1"; }

# put_outside FILE PATH [COMMAND...]: replaces PATH at once by a copy of FILE with its owner, mode and time. The command gets the
# copy's name before that. The folder can be a user's, who could swap any name in it, so the copy is made in a folder of root's own.
# That keeps a link to the replaced file until `release`, so that nobody who watches the file sees it deleted.
put_outside() (
    source=$1 target=$2
    shift 2
    (umask 022 && mkdir -p "${target%/*}/") && stage=$(mktemp -d "${target%/*}/.deploy-ssh.XXXXXX") || exit
    trap 'rmdir "$stage" 2>/dev/null' EXIT
    cd -P "$stage" || exit
    case $(stat -c %u,%a .) in "$(id -u)",*700) ;; *) echo "others can write to $stage" >&2 && exit 1 ;; esac
    cp --preserve=ownership,mode,timestamps "$source" ./new && sync ./new && { [ $# = 0 ] || "$@" ./new; } &&
        { ln -PT "$target" ./old 2>/dev/null || :; } && mv -fT ./new "$target" && exit
    rm -f ./new ./old
    exit 1
)

# placed_outside: prints the paths outside our folder that we have written.
placed_outside() { sed -n 's/^[^ ]* //p' "$secrets_folder/.old/placed" 2>/dev/null; }

# release: removes the links of put_outside, beside those paths and beside the wanted secrets.
release() {
    { placed_outside; printf '%s\n' "$secrets" | cut -d ' ' -f 7; } | while read -r file; do
        [ -z "$file" ] || ! is_outside "$file" || rm -rf "${file%/*}"/.deploy-ssh.??????
    done
}

# describe_uses UNIT...: prints "UNIT STATE RUN" for each, and fails if systemd has not described them all. STATE is its
# ActiveState, failed also while it waits for its next try or after a failed assertion, or one of these:
#   absent      it can't run
#   skipped     a condition has kept it from starting
#   done        it has ended well, and was not meant to stay
#   ended       its process has ended well by itself, as that of a job or of a daemon that lacks its secret
#   restarting  it runs, but systemd has had to start it again
# RUN is another one after each start, and - before the first.
describe_uses() {
    [ $# -gt 0 ] || return 0
    timeout 60 systemctl show -p LoadState,ActiveState,SubState,InvocationID,ConditionResult,ConditionTimestampMonotonic,Type,Result,NRestarts \
        -p RemainAfterExit,AssertResult,AssertTimestampMonotonic,ExecMainExitTimestampMonotonic,ActiveExitTimestampMonotonic -- "$@" | {
        load='' state='' sub='' run='' met='' at='' type='' result='' again='' stays='' holds='' asserted=0 exited=0 stopped=0
        while IFS='=' read -r key value || [ -n "$state" ]; do
            case $key in
            LoadState) load=$value ;;
            ActiveState) state=$value ;;
            SubState) sub=$value ;;
            InvocationID) run=$value ;;
            ConditionResult) met=$value ;;
            ConditionTimestampMonotonic) at=$value ;;
            Type) type=$value ;;
            Result) result=$value ;;
            NRestarts) again=$value ;;
            RemainAfterExit) stays=$value ;;
            AssertResult) holds=$value ;;
            AssertTimestampMonotonic) asserted=$value ;;
            ExecMainExitTimestampMonotonic) exited=$value ;;
            ActiveExitTimestampMonotonic) stopped=$value ;;
            '')
                case $load,$state,$sub,$met,$at in
                loaded,inactive,*,no,0) ;;
                loaded,inactive,*,no,*) state=skipped ;;
                loaded,inactive,*)
                    # A unit that is told to stop leaves its active state before its process ends.
                    if [ "$holds" = no ] && [ "$asserted" != 0 ]; then
                        state=failed
                    elif [ "$type $result $stays" = 'oneshot success no' ]; then
                        state='done'
                    elif [ "$stays" = no ] && [ "$exited" != 0 ] && [ "$exited" -le "$stopped" ]; then
                        state=ended
                    fi
                    ;;
                *,auto-restart*) state=failed ;;
                loaded,active,*) [ "${again:-0}" = 0 ] || state=restarting ;;
                loaded,*) ;;
                *,inactive,*) state=absent ;;
                esac
                printf '%s %s %s\n' "$1" "$state" "${run:--}"
                shift
                state='' run='' type='' again='' stays=''
                ;;
            esac
        done
        [ $# = 0 ] || {
            echo "systemd does not describe $*" >&2
            false
        }
    }
}

# note_running: notes which starts of units precede a change of the secrets.
note_running() { find /run/systemd/units -name 'invocation:*' -printf '%l\n' >./.old/running 2>/dev/null; }

# doubt_placed: lists the files that we have placed as unproven.
doubt_placed() { [ ! -e ./.old/placed ] || cat ./.old/placed >>./.unproven; }

# prune_unproven: leaves only the secrets that are still there in that list.
prune_unproven() {
    [ -e ./.unproven ] || return 0
    left=$({
        stat -c %i ./*
        sed -n 's/^[^ ]* //p' ./.unproven | sort -u | while read -r file; do identify "$file"; done
    } 2>/dev/null | grep -xF -f ./.unproven)
    case $? in
    0) printf '%s\n' "$left" >./.unproven.new && mv ./.unproven.new ./.unproven ;;
    1) rm ./.unproven ;;
    *) false ;;
    esac
}
