# Starts the units again that moveData or postgresUpgrade has stopped in an earlier deploy. It prints "ended" if it has done so.
# uses: remote/command/turn.sh
# input: module token - the stop as the probe has seen it

one_at_a_time || exit
# Another deploy may have ended the stop since, or taken it over.
grep -qsxF "token $token" "/run/deploy-ssh-modules/$module/stop" || exit 0
timeout 600 sh -e "/run/deploy-ssh-modules/$module/program" give_up >&2 9>&- && echo ended
