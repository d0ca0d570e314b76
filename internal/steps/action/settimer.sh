# Prepares the timer of timer.sh for the next step, or stops it. Prints "NUMBER STATUS" for each undo that the timer has run.
# uses: host/probe/network.sh
# input: dir unit timer - the timer's folder, unit and program
# input: silence - see timer.sh; 0 stops the timer
# input: number undo size - the step, the program that undoes it, if any, and the length of its input on descriptor 3

umask 077
mkdir -p "$dir" && exec 8>"$dir/lock" && flock -w 600 8 || exit
if [ -s "$dir/undone" ]; then
    cat "$dir/undone"
elif [ "$silence" = 0 ]; then
    rm -rf "$dir" || exit
    timeout 30 systemctl stop "$unit" 2>/dev/null || : # without its folder, it also ends by itself
else
    read_login
    # Tailscale SSH has no socket that could show a hang-up.
    timeout 10 ss -Htn "sport = :$login_port and dport = :$login_peer_port" 2>/dev/null | grep -q . || login_peer=
    echo "${login_peer:+$login_peer $login_peer_port $login_address $login_port}" >"$dir/login" && : >"$dir/acts" || exit
    units=/run/systemd/units/invocation
    printf '%s\n' "$units":*.service "$units":docker-*.scope "$units":libpod-*.scope >"$dir/units" || exit
    if [ -n "$undo" ]; then
        timeout 60 head -c "$size" <&3 >"$dir/input.$number" && printf '%s' "$undo" >"$dir/undo.$number" || exit
        echo "$number" >>"$dir/numbers" || exit
    fi
    [ ! -L "/run/systemd/units/invocation:$unit" ] || exit 0
    printf '%s' "$timer" >"$dir/timer.sh" &&
        timeout 120 systemd-run --quiet --no-ask-password --collect --unit="$unit" --description='deploy-ssh: undo of steps' \
            -E "PATH=$PATH" -E LC_ALL=C -p DefaultDependencies=no -p KillMode=process -p IgnoreSIGPIPE=no /bin/sh "$dir/timer.sh" >&2
fi
