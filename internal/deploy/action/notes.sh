# The folder of the open steps: "steps" has a line "RUN PART SYSTEM NAME" for each, "failed" the units that had failed
# before them, if any, and "old" the files that steps have replaced. It survives a reboot, since a drained host stays drained.
# uses: remote/command/turn.sh
# input: root - empty except in tests; turn.sh sets it for a user who isn't root
# input: step failed - the name of the step, and the units that had failed before it
# input: known system - see undisturbed
# global: state newline

state=$root/nix/var/deploy-ssh
newline='
'

# begin_step LINE: waits for its turn, and notes the step.
begin_step() { one_at_a_time && note "$1"; }

# undisturbed LINE: fails with status 75 and a reason if another deploy is at work here, so that $step must not be begun. It
# has noted a step since this one's deployer has read the notes, which were $known then, or the host doesn't run $system any more.
undisturbed() {
    local now other
    if [ -n "$system" ] && [ -e "$root/run/current-system" ] && now=$(readlink -f "$root/run/current-system") && [ "$now" != "$system" ]; then
        echo "somebody has switched the host to $now meanwhile" >&2
        return 75
    fi
    [ -f "$state/steps" ] || return 0
    while IFS= read -r other || [ -n "$other" ]; do
        [ "${other%% *}" != "${1%% *}" ] || continue
        case $newline$known$newline in *"$newline$other$newline"*) continue ;; esac
        echo "another deploy is at work on the host: ${other%% *} has begun the step \"${other#* * * }\"" >&2
        return 75
    done <"$state/steps"
}

# note LINE: keeps this line for $step; an empty one forgets the step. A crash leaves the old note or
# the new one.
note() {
    local other
    [ -z "$1" ] || undisturbed "$1" || return
    [ -f "$state/steps" ] || { mkdir -p "$state" && chmod 700 "$state"; } || return
    [ -z "$1" ] || note_failed || return
    {
        if [ -f "$state/steps" ]; then
            while IFS= read -r other || [ -n "$other" ]; do
                [ "${other#* * * }" = "$step" ] || printf '%s\n' "$other" || return
            done <"$state/steps"
        fi
        [ -z "$1" ] || printf '%s\n' "$1"
    } >"$state/steps.new" && replace_notes
}

# note_failed: keeps the units of $failed. A torn list only excuses fewer of them.
note_failed() {
    [ -n "$failed" ] || [ -e "$state/failed" ] || return 0
    printf '%s\n' "$failed" >"$state/failed" && sync "$state/failed"
}

# replace_notes: puts the file steps.new in the place of the notes, at once and for good.
replace_notes() { sync "$state/steps.new" && mv -f "$state/steps.new" "$state/steps" && sync "$state"; }
