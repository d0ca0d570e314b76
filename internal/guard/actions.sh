# The guard's part for steps and other profiles: it waits while the deployer is heard from, and then decides once whether one of
# them has cut the host off. Only a guard that give.sh has started has this part.
#
# uses: connection.sh switching/decision.sh evidence.sh guardstate.sh undo.sh loginpath/facts.sh loginpath/picture.sh
# uses: probe/clock.sh probe/holdfile.sh
# uses: stopped.sh
# input: dir - the guard's folder
# input: silence - for how many seconds neither the deployer nor its last action may give a sign
# optional: hold_id - the deploy whose lock the deployer renews; see deploy/hold.sh
# global: heard last_sign - when the deployer was last heard from, and by what
# global: newest ended - the files of the last action, and when that was last seen at work
# global: last_carriers last_lease last_peers last_traffic last_proof - what one reading keeps for the next; see listen
heard=0 last_sign='' newest='' ended=0
last_carriers='' last_lease='' last_peers='' last_traffic='' last_proof=''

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
    local action carriers earlier_connection link peers='' sign traffic
    action=$dir/actions/$(readlink "$dir/actions/newest")
    if [ "$action" != "$newest" ]; then
        newest=$action connection=open last_carriers=
        ended=$(readlink "$newest.ended")
        load_network
    fi
    carriers=$(running_carriers)
    if [ -s "$newest.before.peers" ] && command -v wg >/dev/null; then
        read -r _ link <"$newest.before.link"
        peers=$(list_peers "$link")
    fi
    earlier_connection=$connection
    read_connection
    read_hold
    # A deployer that renews its lock after a hang-up is back, over a connection that we don't watch.
    if [ "$earlier_connection" = hung-up ] && [ "${held_until:-}" != "$last_lease" ]; then connection=lost; fi
    last_lease=${held_until:-}
    clock
    sign="$newest ${held_until:-} $received"
    [ "$sign" = "$last_sign" ] || last_sign=$sign heard=$now

    # A tunnel on this host acknowledges our bytes and closes the connection by itself, so those show nothing of the deployer.
    traffic=$sign
    is_local_login || traffic="$traffic $acknowledged"
    if deployer_has_hung_up; then traffic="$traffic hung-up"; fi
    if [ "$traffic" != "$last_traffic" ]; then
        prove_carriers
        [ -z "$peers" ] || [ "$peers" != "$last_peers" ] || printf '%s\n' "$peers" >"$newest.proven-peers"
    fi
    last_carriers=$carriers last_peers=$peers last_traffic=$traffic
}

deployer_has_hung_up() { [ "$connection" = hung-up ] && ! is_local_login; }

# running_carriers: prints those of the last action that run now, each with its invocation.
running_carriers() { [ ! -s "$newest.carriers" ] || list_invocations | awk 'FILENAME == ARGV[1] { is_carrier[$1]; next } $1 in is_carrier' "$newest.carriers" -; }

# prove_carriers: traffic has come since the last reading. So a carrier works if it ran before that reading, and has not restarted since.
prove_carriers() {
    local proof
    [ -n "$last_carriers" ] || return 0
    proof=$(running_carriers | grep -xF -- "$last_carriers")
    [ "$proof" = "$last_proof" ] || printf '%s\n' "$proof" >>"$dir/actions/proven"
    last_proof=$proof
}

# prove_by_steps: the deployer starts a step after the host has taken its picture, so the carriers in that picture have worked.
prove_by_steps() {
    local number
    for number in $(newest_first); do
        if [ -s "$dir/actions/$number.noted" ] && has_begun "$dir/actions/$number"; then cat "$dir/actions/$number.carriers"; fi
    done >>"$dir/actions/proven"
}

# follow_newest_action: takes a picture soon after the action's end, so that nothing later is blamed on it.
follow_newest_action() {
    listen
    if is_at_work; then
        ended=$now
        ln -sfn "$ended" "$newest.ended"
        [ ! -e "$newest.after" ] || rm -f "$newest.after"
    elif [ $((now - heard)) -ge $grace ]; then
        take_picture_after
    fi
    return 0
}

# is_at_work: asking for a profile's activation is costly. While the deployer is heard from, it still follows that activation.
is_at_work() { { [ -s "$newest.busy" ] && [ $((now - heard)) -lt $grace ]; } || action_runs "$newest"; }

# take_picture_after: if the next action has come meanwhile, the picture may show its work, and doesn't count.
take_picture_after() {
    [ ! -e "$newest.after" ] || return 0
    picture_host "$newest.after" "$newest"
    ! is_newest "$newest" || : >"$newest.after"
}

is_newest() { [ "$1" = "$dir/actions/$(readlink "$dir/actions/newest")" ]; }

# decide_on_evidence: finding it takes a moment, in which the deployer may come back.
decide_on_evidence() {
    find_culprits
    listen
    if ! is_silent; then
        rm -f "$dir/actions/culprits"
    elif [ -s "$dir/actions/culprits" ]; then
        decide "$dir" back
    elif settle_guard "$dir"; then
        undo_stops
    fi
}

# find_culprits: writes "NUMBER EVIDENCE" for each action that may have cut the host off, the last one first. A failed test login
# is evidence against all that aren't settled.
find_culprits() {
    local action evidence has_hung_up=no number settled
    [ ! -e "$dir/actions/culprits" ] || [ ! -L "$dir/decided" ] || return 0 # this unit was started again
    is_newest "$newest" || listen
    take_picture_after
    picture_host "$dir/actions/present" "$newest"
    prove_by_steps
    if deployer_has_hung_up; then has_hung_up=yes; fi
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
