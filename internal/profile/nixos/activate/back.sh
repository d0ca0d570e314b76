# wait_for_confirmation: waits for a fresh login to confirm the new system, and ends this run when
# one does. Otherwise the run goes back to the old system. Its unit starts before the switch,
# because what undoes the switch must not depend on it. Of the variables in run.sh it uses
# test_unit, the unit of the switch, and confirm, how many seconds to wait after the activation.
wait_for_confirmation() {
    busy=yes pause=1
    while :; do
        nap $pause "$dir/$name.wake"
        if [ -L "$dir/decided" ] || [ ! -d "$dir" ]; then exit 0; fi
        clock
        [ $busy = no ] || ended=$now
        # A switch whose unit is gone has ended, even without a result.
        busy=no
        [ -e "$dir/test.result" ] || has_ended "$test_unit" || busy=yes
        # A confirmation wakes us. So look each second only near the deadline. A pause is a tenth of the time at most.
        pause=$((confirm < 20 ? 1 : confirm < 50 ? confirm / 10 : 5))
        [ $busy = yes ] || [ $((now + pause)) -lt $((ended + confirm)) ] || pause=1
        if [ $busy = no ] && [ "$now" -ge $((ended + confirm)) ]; then
            due=$(readlink "$dir/login-due") # see login_due
            [ "$now" -lt $((${due:-0} + confirm)) ] || break
        fi
    done
    # A link appears together with its content, so whoever makes this one decides.
    ln -s back "$dir/decided" 2>/dev/null
    [ "$(readlink "$dir/decided")" = back ] || exit 0
    echo "deploy-ssh: no fresh login confirmed the new system within $confirm s, so the host goes back to the old one"
}
