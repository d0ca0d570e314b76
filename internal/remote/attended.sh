# attended COMMAND ARG...: runs a command and ends it when nobody waits for it any more. The deployer
# sends a line now and then. When none has come for $patience seconds, or the input has ended, the
# deployer is gone. A command that went on would hold its locks against the next deploy. $linger may delay that.
# The caller must not trap TERM: a watcher that has just been forked would lose that signal, and never end.
attended() {
    "$@" 3<&- &
    attended=$!
    (
        trap 'kill "$reader" 2>/dev/null; exit' TERM
        while
            exec_timeout "$patience" sh -c 'read -r _' <&3 &
            reader=$!
            wait "$reader"
        do :; done
        eval "${linger:-}" &
        reader=$!
        wait "$reader"
        kill "$attended"
        sleep 5 &
        reader=$!
        wait "$reader"
        kill -KILL "$attended"
    ) >/dev/null 2>&1 &
    watching=$!
    wait "$attended"
    set -- $?
    kill "$watching" 2>/dev/null
    # The shell would report a watcher that ended before it had set its trap.
    wait "$watching" 2>/dev/null
    return "$1"
}
