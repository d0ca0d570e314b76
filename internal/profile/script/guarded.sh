# What the guard runs for a profile.
#
# uses: ask.sh probe/clock.sh
# input: profile_name profile_user - the profile, and whose it is
# input: to_read to_undo - the variables of profile.sh for those verbs
# input: undo_limit - how many seconds to wait for an activation

read_profile() { ask_profile "$profile_name" "$profile_user" "$to_read" read; }

is_activating() { read_profile | grep -q '^of-profile run [0-9]* running '; }

await_activation() {
    local deadline
    clock
    deadline=$((now + undo_limit))
    while is_activating; do
        clock
        [ "$now" -lt $deadline ] || return 1
        sleep 1
    done
}

# undo_activation: activates the old generation, and fails unless that ends well.
undo_activation() {
    await_activation && ask_profile "$profile_name" "$profile_user" "$to_undo" undo | grep -q '^of-profile begun yes$' || return
    await_activation && read_profile | grep -q '^of-profile result [0-9]* 0 '
}
