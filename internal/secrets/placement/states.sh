# Reads the states of units. This is no table in Go, because three callers need the answer at once, or without the deployer: place.sh
# around the replacing of files, restore.sh in the guard, and settle.sh after a restart that may have cut our connection.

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
                if [ "$state" != inactive ]; then
                    if [ "$load" = loaded ] && [ "$state" = active ] && [ "${again:-0}" != 0 ]; then state=restarting; fi
                    case $sub in auto-restart*) state=failed ;; esac
                elif [ "$load" != loaded ]; then
                    state=absent
                elif [ "$met" = no ]; then
                    [ "$at" = 0 ] || state=skipped # without a time, systemd has never checked the condition
                elif [ "$holds" = no ] && [ "$asserted" != 0 ]; then
                    state=failed
                elif [ "$stays" = no ] && [ "$type" = oneshot ] && [ "$result" = success ]; then
                    state='done'
                elif [ "$stays" = no ] && [ "$exited" != 0 ] && [ "$exited" -le "$stopped" ]; then
                    state=ended # a unit that is told to stop leaves its active state before its process ends
                fi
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
