# Stops the activations that deploy-ssh has started on this host, and their jobs, for a rollback. It prints what it has stopped.
# A run that installs the boot loader and the switch of another tool are left alone.
#
# uses: switching/stop.sh
# uses: probe/clock.sh probe/lock.sh probe/switchjobs.sh probe/units.sh
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh

# stop_run DIR NAME: stops a run if it is switching.
stop_run() {
    local unit="deploy-ssh-${1##*/}-$2.service"
    [ -e "$1/$2.sh" ] && [ ! -e "$1/$2.result" ] || return 0
    if [ "$2" = back ] && [ "$(readlink "$1/decided")" != back ]; then
        # This timer must not overtake the rollback, whose test login will stop it; see login_due.
        clock
        ln -sfn $((now + 600)) "$1/login-due"
    elif ! has_ended "$unit"; then
        stop_unit "$unit" </dev/null >/dev/null 2>&1
        echo "the switch of run ${1##*/}"
    fi
}

${hold_id:+hold} || exit
protected=$(switch_jobs running | file_system_jobs | name_jobs)
if [ -n "$protected" ]; then
    printf 'stopping it could damage a file system: %s\n' "$protected" >&2
    exit 1
fi
for deploy in /run/deploy-ssh/*; do
    stop_run "$deploy" test
    stop_run "$deploy" back
done
if switch_is_unfinished && ! switching >/dev/null; then
    stop_jobs </dev/null
    prune_lists
fi
