# Gives the guard an action that is about to begin, and prints the guard's state. The first action starts the guard.
# Each action has these files in the folder "actions", where the link "newest" has the number of the last one, and "settled" that of
# the last one which a test login has followed:
#   N.name            its kind and its name
#   N.undo  N.input   the program that undoes it, if any, and what that reads from descriptor 3
#   N.undone          the guard has run that program
#   N.busy            for a profile, a program that succeeds while its activation runs
#   N.noted           for a step, the line that the host notes when it begins
#   N.uses            what its command calls, controls and puts; see names.sh
#   N.ended           a link to the uptime at which it was last seen at work
#   N.before.*        the picture of our login's path before it; see loginpath/picture.sh
#   N.after N.after.* the picture after it, if the guard has taken one; see picture_after
#   N.carriers        the units that carried our connection before it, each with its invocation
#   N.names           the ways in which a command can touch those
#
# uses: guardstate.sh switching/launch.sh names.sh loginpath/facts.sh loginpath/picture.sh
# uses: probe/clock.sh probe/network.sh probe/say.sh
# input: dir number - the guard's folder, and the action's place in it, from 1
# input: action_name undo busy noted uses - the action's files
# input: size - the length of its input, which is on descriptor 3
# input: login_user - who must get in
# optional: back_script old old_shell - for the first action; see start.sh
# optional: had_peer_port - see load_network
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh

# note_login: describes the network as this connection has found it, unless an earlier action has done so.
note_login() {
    load_network
    read_login
    [ ! -e "$dir/network" ] || [ "${had_peer_port:-}" != "$login_peer_port" ] || return 0
    describe_network switch </dev/null >"$dir/network" 2>/dev/null
    load_network
}

# keep_for_rescue PICTURE: the first one is also the picture "before", with which restore.sh compares the host.
keep_for_rescue() {
    local file
    for file in "$1".*; do ln -f "$file" "$dir/before.${file##*.}" || return; done
}

add_action() {
    local action="$dir/actions/$number"
    # First, because the connection may stall here, and another session then gives the action again.
    timeout 60 head -c "$size" <&3 >"$action.$$" && [ "$(wc -c <"$action.$$")" = "$size" ] && mv "$action.$$" "$action.input" || return
    note_login
    take_picture "$action.before" "$login_user"
    note_fault "$action.before"
    [ -e "$dir/before.files" ] || keep_for_rescue "$action.before" || return
    list_carriers "$action.before" >"$action.carriers"
    name_carriers "$action.before" >"$action.names"
    write "actions/$number.name" "$action_name$newline" && write "actions/$number.undo" "$undo" && write "actions/$number.busy" "$busy" &&
        write "actions/$number.noted" "$noted" && write "actions/$number.uses" "$uses" || return
    clock
    ln -sfn "$now" "$action.ended" && ln -sfn "$number" "$dir/actions/newest"
}

start_with_action() {
    local earlier
    for earlier in /run/deploy-ssh/*/actions; do [ ! -e "${earlier%/*}/back.result" ] || rm -rf "${earlier%/*}"; done
    mkdir -p "$dir/actions" && add_action && write old-sh "${old_shell:-}" && write_run back.sh "${back_script:-}" "${old:-}" || return
    printf '%s\n' /run/systemd/units/invocation:*.service >"$dir/services"
    start_unit back.sh "deploy-ssh-${dir##*/}-back.service" 0 >&2
}

umask 077
${hold_id:+hold} || exit
if [ "$number" = 1 ] && [ ! -e "$dir/back.log" ]; then
    start_with_action && echo waiting && exit 0
    [ -L "/run/systemd/units/invocation:deploy-ssh-${dir##*/}-back.service" ] || rm -rf "$dir" # unless another session has started it
    exit 1
fi
case $(guard_state "$dir") in waiting | busy) add_action || exit ;; esac
guard_state "$dir"
