# Reports the runs that deploys have started on this host since its boot.
# uses: say.sh origin.sh
# optional: own_run - FOLDER/NAME of the run that asks
# global: decision - set by read_decision

# unit_runs UNIT: whether systemd says so. Its link to a running unit saves a process.
unit_runs() {
    [ ! -L "/run/systemd/units/invocation:$1" ] || return 0
    case $(exec timeout 10 systemctl -P ActiveState show "$1" 2>/dev/null) in active | activating | deactivating) ;; *) return 1 ;; esac
}

# read_decision FOLDER: sets $decision to that of a deploy's rollback timer: confirmed, back, or nothing yet. See settle_guard.
read_decision() {
    if [ -e "$1/decided" ] && [ -e "$1/confirmed" ]; then
        decision=confirmed
    elif [ -L "$1/decided" ]; then
        decision=$(readlink "$1/decided")
    else
        decision=
    fi
}

# guards_only_actions FOLDER: whether the guard there has only steps and profiles to undo, and no switch or restarts.
guards_only_actions() { [ -d "$1/actions" ] && [ ! -L "$1/test.began" ]; }

# hides_fault FOLDER STATUS: whether an activation has failed in a way that its exit status doesn't show. A failed unit turns the
# status 2 of a failed activation script into 4.
hides_fault() {
    if [ -s "$1/sshd" ] || [ -e "$1/test.unloaded" ]; then return 0; fi
    [ "$2" = 4 ] && grep -qs -e '^Failed to run activate script' -e "^Activation script snippet '.*' failed (" "$1/test.log"
}

# say_run FOLDER NAME: prints "run ID NAME STATE EXIT-STATUS TOPLEVEL".
say_run() {
    local folder="$1" name="$2" id="${1##*/}" state status='' key value system=''
    if [ -e "$folder/$name.result" ]; then
        state=ended
        while read -r key value; do
            [ "$key" = exit-status ] && status=$value
        done <"$folder/$name.result"
    elif [ "$folder/$name" = "${own_run:-}" ] || unit_runs "deploy-ssh-$id-$name.service"; then
        state=running
    else
        state='cut' # by a crash or a reboot
    fi
    if [ "$name" = back ]; then
        # The rollback timer does nothing before the decision.
        read_decision "$folder"
        case $decision in
        confirmed) state=confirmed status='' ;;
        '') if [ "$state" = running ]; then state=waiting; else state='cut' status=''; fi ;;
        esac
    fi
    [ -r "$folder/$name.toplevel" ] && IFS= read -r system <"$folder/$name.toplevel"
    say run "$id $name $state ${status:--} $system"
    if [ "$name" = test ] && hides_fault "$folder" "$status"; then say faulty-activation "$id"; fi
    case $name in test | boot) [ "$state" != running ] || origin_of "$system" ;; esac
}

# deploys: prints each run that has a record here.
deploys() {
    local folder name
    for folder in /run/deploy-ssh/*/; do
        ! guards_only_actions "$folder" || continue
        for name in test boot dry-activate back; do
            [ ! -e "$folder$name.sh" ] || say_run "${folder%/}" "$name"
        done
    done
}
