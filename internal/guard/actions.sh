# The guard's part for steps and other profiles: it waits while the deployer is heard from, and then decides once whether one of
# them has cut the host off. Only a guard that give.sh has started has this part.
#
# uses: connection.sh switching/decision.sh evidence.sh guardstate.sh needs.sh undo.sh loginpath/picture.sh
# uses: probe/clock.sh probe/holdfile.sh
# input: dir - the guard's folder
# input: silence - for how many seconds neither the deployer nor its last action may give a sign
# optional: hold_id - the deploy whose lock the deployer renews; see deploy/hold.sh
# global: heard last_sign - when the deployer was last heard from, and by what
# global: newest ended - the files of the last action, and when that was last seen at work
heard=0 last_sign='' newest='' ended=0

# A connection that works for so many seconds after an action has outlived it.
grace=10

# await_actions: returns when the guard's decision is made, or when our restarts have joined it.
await_actions() {
    until [ -L "$dir/decided" ] || [ -L "$dir/test.began" ]; do
        if deploy_has_ended; then
            settle_guard "$dir"
        elif follow_newest_action && is_silent; then
            decide_on_evidence
        else
            nap 2 "$dir/back.wake" "$dir/confirmed"
        fi
        [ -d "$dir" ] || exit 0
    done
}

# deploy_has_ended: whether it has released its lock, or another deploy has got in and taken that.
deploy_has_ended() { read_hold && { [ "$held_by" != "${hold_id:-}" ] || [ "$held_until" = 0 ]; }; }

is_silent() { [ $((now - heard)) -ge "$silence" ] && [ $((now - ended)) -ge "$silence" ]; }

# listen: a new action is a sign of the deployer, and so are a renewal of its lock and any byte over its connection. During a
# download or a slow check there may only be such bytes.
listen() {
    local action sign
    action=$dir/actions/$(readlink "$dir/actions/newest")
    if [ "$action" != "$newest" ]; then
        newest=$action connection=open
        ended=$(readlink "$newest.ended")
        load_network
    fi
    read_connection
    read_hold
    clock
    sign="$newest ${held_until:-} $received"
    [ "$sign" = "$last_sign" ] || last_sign=$sign heard=$now
}

# follow_newest_action: describes the host soon after the action's end, so that nothing later is blamed on it.
follow_newest_action() {
    listen
    if is_at_work; then
        ended=$now
        ln -sfn "$ended" "$newest.ended"
        [ ! -e "$newest.after" ] || rm -f "$newest.after"
    elif [ $((now - heard)) -ge $grace ]; then
        describe_after
    fi
    return 0
}

# is_at_work: asking for a profile's activation is costly. While the deployer is heard from, it still follows that activation.
is_at_work() { { [ -s "$newest.busy" ] && [ $((now - heard)) -lt $grace ]; } || action_runs "$newest"; }

describe_after() { [ -e "$newest.after" ] || describe_needs >"$newest.after"; }

# decide_on_evidence: finding it takes a moment, in which the deployer may come back.
decide_on_evidence() {
    find_culprits
    listen
    if ! is_silent; then
        rm -f "$dir/actions/culprits"
    elif [ -s "$dir/actions/culprits" ]; then
        decide "$dir" back
    else
        settle_guard "$dir"
    fi
}

# find_culprits: writes "NUMBER EVIDENCE" for each action that may have cut the host off, the last one first. A failed test login
# is evidence against all that aren't settled.
find_culprits() {
    local action evidence has_hung_up=no number settled
    [ ! -e "$dir/actions/culprits" ] || [ ! -L "$dir/decided" ] || return 0 # this unit was started again
    [ "$newest" = "$dir/actions/$(readlink "$dir/actions/newest")" ] || listen
    describe_after
    read_present
    if [ "$connection" = hung-up ] && ! is_local_login; then has_hung_up=yes; fi
    settled=$(readlink "$dir/actions/settled")
    for number in $(newest_first); do
        [ "$number" -gt "${settled:-0}" ] || break
        action=$dir/actions/$number evidence=
        if [ -L "$dir/login-failed" ]; then
            echo "$number $(evidence_against "$action" no)"
        elif [ $((heard - $(readlink "$action.ended"))) -lt $grace ]; then
            evidence=$(evidence_against "$action" $has_hung_up)
        fi
        [ -z "$evidence" ] || echo "$number $evidence"
    done >"$dir/actions/culprits"
}
