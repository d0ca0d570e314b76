# Starts a run as a transient unit. Each deploy has a folder under /run/deploy-ssh, with these files for each of its runs:
#   NAME.sh  NAME.end  NAME.toplevel   what systemd runs, and for which system
#   NAME.claim                         a link that one session makes: it starts the run
#   NAME.log  NAME.result              the output, and how the run ended
#   NAME.wake                          a FIFO that is opened when the result is there, or to wake the run
#   NAME.early                         NAME.sh of a run whose unit waits until it may begin
#   NAME.before                        the time of its first switch by unit_clock, and then the units at that time
#   NAME.began                         a link to the id of the run's process, once it may have changed the host
#   NAME.good                          the activation went well, and the run is about to end
#   NAME.refused                       why the run did not start
#   NAME.read                          the deployer has the result
#
# uses: probe/deploys.sh probe/network.sh probe/say.sh
# input: dir - the deploy's folder
# input: end_script - the program end.sh
# optional: hold_script - the prelude that each script of a deploy gets once that has locked the host; see deploy/hold.sh
# optional: old back_unit - the system that the guard returns to, and the guard's unit

# write FILE TEXT: writes a file. cat says why it can't, as on a full /run; the printf of some shells doesn't.
write() { printf '%s' "$2" 2>/dev/null >"$dir/$1" || printf '%s' "$2" | cat >"$dir/$1"; }

# write_run FILE PROGRAM TOPLEVEL: writes the files of one unit. FILE is NAME.sh or NAME.early.
write_run() { write "$1" "${hold_script:-}$2" && write "${1%.*}.end" "$end_script" && write "${1%.*}.toplevel" "$3$newline"; }

# refuse NAME WORDS: says why a run did not start, and records that for the session that comes after a lost connection.
refuse() {
    say not-scheduled "$2" | tee "$dir/$1.refused" 2>/dev/null
    rm -f "$dir/$1.sh"
}

# start_guard: starts the guard, and meanwhile notes for it how this login has reached the host, and which units run.
start_guard() {
    printf '%s\n' /run/systemd/units/invocation:*.service 2>/dev/null >"$dir/services"
    describe_network switch </dev/null >"$dir/network" 2>/dev/null &
    start_unit back.sh "${back_unit:-}" 0 && wait
}

# start_unit FILE UNIT LIMIT: starts what write_run has written, for at most LIMIT seconds (0: any time).
# - $dir/sh gives it the environment of this script, whatever systemd sets.
# - The output goes to a file, because a pipe or terminal can die with the connection.
# - ExecStopPost records every end, also one by a signal or by RuntimeMaxSec, which no wrapper
#   process would survive. See systemd.service(5).
# - SuccessExitStatus keeps our own unit from being one of the failed units.
# - The result gets its page of the tmpfs now: on a full /run it could not be written later.
# - Without default dependencies, emergency mode doesn't stop the unit, and a job that hangs in sysinit.target doesn't delay it.
# - The guard uses the shell and tools of the old system, and starts again if it is killed. With SIGPIPE ignored, its
#   pipelines would complain in the log.
# - The undo of a step may leave a daemon, such as a tunnel. A later run may remove the folder before such a guard has ended.
start_unit() {
    local script="$dir/$1" name="${1%.*}" unit="$2" limit="$3"
    local interpreter=/bin/sh environment="$dir/sh" statuses='' i=1 words purpose="switch-to-configuration (${1%.*})"
    local signals='SIGHUP SIGINT SIGKILL SIGTERM SIGPIPE SIGABRT SIGSEGV'
    while [ $i -le 255 ]; do statuses="$statuses $i"; i=$((i + 1)); done
    [ "$name" != back ] || purpose=guard
    set -- --quiet --no-ask-password --unit="$unit" --service-type=exec \
        --description="deploy-ssh: $purpose" \
        -p "StandardOutput=append:$dir/$name.log" -p "StandardError=append:$dir/$name.log" \
        -p DefaultDependencies=no -p IgnoreOnIsolate=yes -p Conflicts=shutdown.target -p Before=shutdown.target \
        -p "SuccessExitStatus=$statuses $signals"
    [ "$limit" -le 0 ] || set -- "$@" -p "RuntimeMaxSec=$limit"
    if [ "$name" = back ]; then
        environment=$dir/old-sh
        [ ! -x "${old:-}/sw/bin/sh" ] || interpreter=$old/sw/bin/sh
        set -- "$@" -p "RestartForceExitStatus=$signals" -p RestartSec=1 -p OOMPolicy=continue -p IgnoreSIGPIPE=no
        [ ! -d "$dir/actions" ] || set -- "$@" -p KillMode=process -p CollectMode=inactive-or-failed
    fi
    set -- "$@" -p "ExecStopPost=$interpreter $environment $dir/$name.end $dir $name"

    : >"$dir/$name.log"
    mkfifo "$dir/$name.wake" 2>/dev/null
    # The second try is for the error message.
    if ! echo 2>/dev/null >"$dir/$name.result.new" && ! words=$( (echo >"$dir/$name.result.new") 2>&1); then
        refuse "$name" "$words"
        return 1
    fi
    # After an error the unit may have started all the same, with only the answer lost.
    if words=$(exec timeout 120 systemd-run "$@" -- "$interpreter" "$environment" "$script" 2>&1) || unit_runs "$unit"; then
        say unit "$unit"
    elif [ ! -e "$dir/$name.result" ]; then
        refuse "$name" "${words:-systemd-run gave no answer within two minutes}"
        return 1
    fi
}
