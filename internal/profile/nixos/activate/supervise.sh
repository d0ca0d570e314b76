# Functions that start, follow and clear away supervised runs. POSIX sh, run as root on the host.
# Each deploy has a directory under /run/deploy-ssh, with these files for each of its runs:
#   NAME.sh  NAME.end  NAME.toplevel   what systemd runs, and for which system
#   NAME.claim                         a link that one session makes: it starts the run
#   NAME.log  NAME.result              the output, and how the run ended
#   NAME.wake                          a FIFO that is opened when the result is there, or to wake the run
#   NAME.early                         NAME.sh of a run whose unit waits until it may begin
#   NAME.began                         a link to the id of the run's process, once it may have changed the host
#   NAME.good                          the activation went well, and the run is about to end
#   NAME.read                          the deployer has the result

base=/run/deploy-ssh

# start NAME UNIT LIMIT [SCRIPT]: starts $dir/NAME.sh or SCRIPT as a transient unit, for at most LIMIT
# seconds (0: any time). $dir/sh gives it the environment of this script, whatever systemd sets.
# - The output goes to a file, because a pipe or terminal can die with the connection.
# - ExecStopPost records every end, also one by a signal or by RuntimeMaxSec, which no wrapper
#   process would survive. See systemd.service(5).
# - SuccessExitStatus keeps our own unit from being one of the failed units.
# - The result gets its page of the tmpfs now: on a full /run it could not be written later.
# - Without default dependencies, emergency mode doesn't stop the unit, and a job that hangs in sysinit.target doesn't delay it.
# - The rollback timer uses the shell and tools of the old system, and starts again if it is killed.
start() {
    name=$1 unit=$2 limit=$3 script=$dir/${4:-$1.sh}
    statuses=
    i=1
    while [ $i -le 255 ]; do statuses="$statuses $i"; i=$((i + 1)); done
    interpreter=/bin/sh environment=$dir/sh
    if [ "$name" = back ]; then
        environment=$dir/old-sh
        [ ! -x "${old:-}/sw/bin/sh" ] || interpreter=$old/sw/bin/sh
    fi
    set -- --quiet --no-ask-password --unit="$unit" --service-type=exec \
        --description="deploy-ssh: switch-to-configuration ($name)" \
        -p "StandardOutput=append:$dir/$name.log" -p "StandardError=append:$dir/$name.log" \
        -p DefaultDependencies=no -p IgnoreOnIsolate=yes -p Conflicts=shutdown.target -p Before=shutdown.target \
        -p "ExecStopPost=$interpreter $environment $dir/$name.end $dir $name" \
        -p "SuccessExitStatus=$statuses SIGHUP SIGINT SIGKILL SIGTERM SIGPIPE SIGABRT SIGSEGV"
    [ "$limit" -gt 0 ] && set -- "$@" -p "RuntimeMaxSec=$limit"
    [ "$name" = back ] && set -- "$@" -p 'RestartForceExitStatus=SIGHUP SIGINT SIGKILL SIGTERM SIGPIPE SIGABRT SIGSEGV' -p RestartSec=1 -p OOMPolicy=continue
    : >"$dir/$name.log"
    mkfifo "$dir/$name.wake" 2>/dev/null
    if ! words=$( (echo >"$dir/$name.result.new") 2>&1); then
        refuse not-scheduled "$words"
        rm -f "$dir/$name.sh"
        return 1
    fi
    if ! words=$(timeout 120 systemd-run "$@" -- "$interpreter" "$environment" "$script" 2>&1); then
        # The unit may have started all the same, with only the answer lost.
        case $(timeout 10 systemctl -P ActiveState show "$unit" 2>/dev/null) in
        active | activating | deactivating) ;;
        *)
            [ -e "$dir/$name.result" ] && return 0
            refuse not-scheduled "${words:-systemd-run gave no answer within two minutes}"
            rm -f "$dir/$name.sh"
            return 1
            ;;
        esac
    fi
    say unit "$unit"
}

# begin_early: lets the run $name begin if its unit waits for that. Fails when none does.
begin_early() {
    [ -e "$dir/$name.early" ] && ln "$dir/$name.early" "$dir/$name.sh" 2>/dev/null || return 1
    : <>"$dir/$name.wake"
    say unit "$unit"
}

# follow_log OFFSET DEADLINE: sends the run's log from byte OFFSET on, until the run has ended or
# is gone, or DEADLINE seconds have passed (0: never). Then status is its exit status, if it has one.
follow_log() {
    status=
    position=$1 deadline=$2
    log=$dir/$name.log
    clock
    began=$now
    absent=0 alive=$began jobs_listed=$began
    while :; do
        [ ! -e "$dir/$name.good" ] || go_on
        # The order matters: when the result is there, the log is complete.
        ended=no
        [ -e "$dir/$name.result" ] && ended=yes
        { [ -s "$log" ] && size=$(stat -c %s "$log" 2>/dev/null); } || size=0
        while [ "$position" -lt "$size" ]; do
            # Copied first, so that exactly as many bytes follow as are announced.
            dd if="$log" iflag=skip_bytes skip="$position" bs=64K count=1 status=none >"$dir/chunk.$$" 2>/dev/null
            n=$(stat -c %s "$dir/chunk.$$") || break
            [ "$n" -gt 0 ] || break
            say log "$n"
            cat "$dir/chunk.$$"
            position=$((position + n))
        done
        if [ $ended = yes ]; then
            [ ! -e "$dir/chunk.$$" ] || rm -f "$dir/chunk.$$"
            say ended yes
            while read -r key value; do
                say "$key" "$value"
                case $key in
                exit-status) status=$value ;;
                # A run that was stopped at its limit is a failed unit, but not a fault of the host.
                service-result) [ "$value" = success ] || timeout 10 systemctl reset-failed "$unit" </dev/null 2>/dev/null ;;
                esac
            done <"$dir/$name.result"
            [ -s "$dir/$name.why" ] && cat "$dir/$name.why"
            [ -e "$dir/$name.jobs" ] && cat "$dir/$name.jobs"
            [ -e "$dir/$name.locked" ] && say locked "$(cat "$dir/$name.locked")"
            [ -e "$dir/$name.unloaded" ] && say unloaded yes
            first_line "$dir/$name.tries" tries
            return 0
        fi
        clock
        if [ "$deadline" -gt 0 ] && [ $((now - began)) -ge "$deadline" ]; then
            say still-running yes
            return 0
        fi
        if [ $((now - alive)) -ge 2 ]; then
            # The deployer notices a dead connection by its silence.
            alive=$now
            say alive yes
            ${hold_id:+renew_hold}
            [ ! -L "$dir/cut-off" ] || say cut-off "$(readlink "$dir/cut-off")" # see ask_for_login
            if has_ended "$unit" && [ "$(timeout 10 systemctl is-system-running)" != stopping ]; then absent=$((absent + 1)); else absent=0; fi
            # Three times, because ExecStopPost may be about to write the result.
            if [ $absent -ge 3 ]; then
                say gone "$(timeout 10 journalctl -q -t nixos -n 1 -o cat _UID=0 2>/dev/null)"
                return 0
            fi
        fi
        if [ $((now - jobs_listed)) -ge 30 ]; then
            jobs_listed=$now
            say waiting $((now - began))
            timeout 10 systemctl --plain --no-legend --full list-jobs 2>/dev/null | while read -r _ job type state; do
                [ "$state" = running ] && say job "$type $job"
            done
        fi
        # A long run may mean a busy host. Its end wakes us.
        if [ $((now - began)) -lt 2 ] || [ -e "$dir/$name.good" ]; then pause=0.5; else pause=1; fi
        [ -e "$dir/$name.result" ] || nap $pause "$dir/$name.wake"
    done
}

# wait_for_others SECONDS: waits while somebody else switches the host, but not longer than that.
# What the host shows meanwhile is neither the one's result nor the other's.
wait_for_others() {
    clock
    deadline=$((now + $1))
    while [ "$now" -lt $deadline ] && switching >/dev/null; do
        states='' rested=1
        say alive yes
        ${hold_id:+renew_hold}
        sleep 1
        clock
    done
}

# login_due SECONDS: notes that the fresh login begins in that time at the latest. Each way back that waits
# now counts from then, so that our own wait for services never takes a host back.
# A link needs no room on a full /run.
login_due() {
    clock
    for due_of in "$base"/*/back.sh; do
        [ ! -e "$due_of" ] || [ -L "${due_of%/*}/decided" ] || ln -sfn $((now + $1)) "${due_of%/*}/login-due"
    done
}

# extend_deadlines SECONDS: keeps the rollback timers and our lock from running out during a wait for services, with a margin.
extend_deadlines() {
    login_due $(($1 + 40))
    ${hold_id:+renew_hold $(($1 + 40))}
}

# announce_wait SECONDS UNIT WHY: tells the deployer which service we wait for; see await_steady.
announce_wait() {
    extend_deadlines "$1"
    say settling "$3 $2 $1"
}

# invite: lets the fresh login begin after a good activation.
invite() { ! leads_to /run/current-system "$toplevel" || say steady yes; }

# go_on: after a good activation the fresh login begins, and the host is read meanwhile. The login begins anew
# if we have to wait for services.
went_on=
go_on() {
    [ -z "$went_on" ] || return 0
    went_on=1
    [ "$hurry" = 0 ] || invite
    start_early &
}

# follow_run: follows the run $name of deploy $id to its end, and then until the host has come to
# rest. It calls start_early, which the scripts define, after a good activation. The deployer sets
#   offset        the byte of the log to start from
#   deadline      how many seconds to follow the run, or 0 for any time
#   settle        how many milliseconds a service must run to be steady that doesn't say so itself; 0 to
#                 wait for none
#   patience      how many seconds to wait for somebody else's switch
#   attached      1 when another deploy has started the run and reads its result
#   hurry         1 when a login may begin before the services are known to be steady
follow_run() {
    follow_log "$offset" "$deadline"
    if [ "$action" = test ]; then
        # switch-to-configuration itself watches units for a quarter of a second only. Exit status
        # 4 can still become a good end, when only units have failed that had failed before.
        good=no
        case $status in 0 | 4) good=yes ;; esac
        [ $good = no ] || go_on
        # The kernel takes its time to say who holds which lock.
        switching >/dev/null &
        asked=$! rested=0
        # With 2 a snippet has failed, but units have started all the same, and one may yet lock us out.
        if [ "$settle" -gt 0 ] && { [ $good = yes ] || [ "$status" = 2 ]; }; then
            say settling yes
            extend_deadlines $((settle / 1000))
            await_steady "$settle" announce_wait
            ${hold_id:+renew_hold}
            login_due 0
        fi
        if [ $rested != 0 ] || wait $asked; then wait_for_others "$patience"; fi
        case $good$hurry$rested in no* | yes10) ;; *) invite ;; esac
        # The boot entry's run looks at these again.
        [ -n "$states" ] && started_services >"$dir/started" 2>/dev/null
    fi
    # Nobody removes the record before this; see remove_old_runs.
    [ "$attached" = 1 ] || : >"$dir/$name.read"
    # The record of a good run stays until the next good one. The profile must lead to the system
    # before the root goes that protects it from the garbage collector.
    if [ "$action" = boot ] && [ "$status" = 0 ] && [ "$leaves_roots" = 0 ] &&
        unwrap /nix/var/nix/profiles/system && leads_to "$unwrapped" "$toplevel"; then
        remove_old_runs
        ${hold_id:+end_hold}
    fi
}

# report_host: reports the host at the end of the run, where the run has recorded that, with the
# links that have changed since. Otherwise it reports the host as it is now.
report_host() {
    kept=
    [ ! -e "$dir/$name.found" ] || kept=$newline$(cat "$dir/$name.found")$newline
    case $kept in
    *"${newline}observed yes$newline"*)
        for link in running:/run/current-system profile:/nix/var/nix/profiles/system; do
            now_at="${link%%:*} $(system_of "${link#*:}")"
            case $kept in *"$newline$now_at$newline"*) ;; *) say since "$now_at" ;; esac
        done
        say observation follows
        printf '%s' "${kept#?}"
        ;;
    *)
        say observation follows
        # After an activation its units are compared with those before.
        [ "$name" = test ] && unit_changes
        observe "$to_boot"
        ;;
    esac
}

# refuse WHAT WORDS: says why the run did not start, and records that for the session that comes
# after a lost connection.
refuse() { say "$1" "$2" | tee "$dir/$name.refused" 2>/dev/null; }

# root_of ID: the link that protects a deploy's closure from the garbage collector until the
# system profile leads to it.
root_of() { printf '/nix/var/nix/gcroots/deploy-ssh-%s\n' "$1"; }

# sweep_roots: removes such links of deploys that have no record any more, as after a reboot.
sweep_roots() {
    for root in /nix/var/nix/gcroots/deploy-ssh-*; do
        [ -L "$root" ] && [ ! -d "$base/${root##*/deploy-ssh-}" ] && rm -f "$root"
    done
    return 0
}

# sweep_scratch: removes the folders of copies and checks that were killed. Each has the id of its shell in its name.
sweep_scratch() {
    for left in /run/deploy-ssh-copy.*.* /run/deploy-ssh-question.*.* /nix/var/deploy-ssh-patches.*.*; do
        shell=${left#*.}
        [ ! -d "$left" ] || [ -d "/proc/${shell%.*}" ] || rm -rf "$left"
    done
}

# finished DIR NAME: whether a run has ended and nobody will ask for its result: its deployer has
# it, or an hour has passed.
finished() {
    [ -e "$1/$2.read" ] || [ -e "$1/$2.refused" ] && return 0
    [ "$2 $(readlink "$1/decided")" = 'back confirmed' ] && return 0
    if [ ! -e "$1/$2.result" ]; then
        case $(timeout 10 systemctl -P ActiveState show "deploy-ssh-${1##*/}-$2.service" 2>/dev/null) in
        active | activating | deactivating) return 1 ;;
        esac
    fi
    # A run without a result may have been claimed a moment ago, and its unit is about to start.
    since=$(sed -n 's/^ended-at //p' "$1/$2.result" 2>/dev/null)
    since=${since:-$(readlink "$1/$2.claim")}
    clock
    [ $((now - ${since:-0})) -gt 3600 ]
}

# remove_old_runs: removes the records and links of deploys that are finished, except the record
# of this one, and the link that has protected $toplevel since its copy.
remove_old_runs() {
    copied=/nix/var/nix/gcroots/deploy-ssh-copy
    if leads_to $copied/last "$toplevel"; then
        rm -f $copied/last
    fi
    # A deploy that never finished leaves such links, too. They go after a day.
    for left in "$copied"/*; do
        [ -L "$left" ] || [ -e "$left" ] || continue
        find "$left" -prune -mtime +0 -exec rm -rf {} +
    done
    # So do, after a week, those for steps and profiles that the node no longer has.
    for left in /nix/var/nix/gcroots/deploy-ssh-steps/*; do
        if [ ! -d "$left" ] || [ -e /nix/var/deploy-ssh/steps ]; then continue; fi
        find "$left" -prune -mtime +7 -exec rm -rf {} +
    done
    for other in "$base"/*/; do
        other=${other%/}
        [ -d "$other" ] || continue
        if [ "$other" != "$dir" ]; then
            # Only the record of its rollback timer shows that a failed activation has been undone.
            if [ -e $base/failed-before ] && [ -e "$other/back.result" ] && [ "$(readlink "$other/decided")" = back ]; then continue; fi
            for run in "$other"/*.claim "$other/back.sh"; do
                [ -L "$run" ] || [ -e "$run" ] || continue
                run=${run##*/}
                finished "$other" "${run%.*}" || continue 2
            done
            rm -rf "$other"
        fi
        rm -f "$(root_of "${other##*/}")"
    done
    sweep_roots
    sweep_scratch
}
