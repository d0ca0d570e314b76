# Prepares the timer of timer.sh for the next step, or stops it. Prints "NUMBER STATUS" for each undo that the timer has run.
# uses: login.sh host/probe/network.sh
# input: dir unit timer - the timer's folder, the beginning of its unit's name, and its program
# input: silence - see timer.sh; 0 stops the timer, and a negative number lets it act first
# input: number undo size - the step, the program that undoes it, if any, and the length of its input on descriptor 3

umask 077
[ "$silence" -ge 0 ] || [ ! -e "$dir/numbers" ] || /bin/sh "$dir/timer.sh" now >/dev/null 2>&1 3<&-
mkdir -p "$dir" && exec 8>"$dir/lock" && flock -w 600 8 || exit
if [ -s "$dir/undone" ] || [ "$silence" -le 0 ]; then
    timeout 30 systemctl stop "$unit*.service" 2>/dev/null # it also ends by itself
    if [ -s "$dir/undone" ]; then rm -f "$dir"/input.* && cat "$dir/undone"; else rm -rf "$dir"; fi
    exit
fi

read_login
! is_closed || login_peer= # Tailscale SSH has no socket that could show a hang-up
echo "${login_peer:+$login_peer $login_peer_port $login_address $login_port}" >"$dir/login" && : >"$dir/acts" || exit
units=/run/systemd/units/invocation
printf '%s\n' "$units":*.service "$units":docker-*.scope "$units":libpod-*.scope >"$dir/units" || exit
if [ -n "$undo" ]; then
    timeout 60 head -c "$size" <&3 >"$dir/input.$number" && printf '%s' "$undo" >"$dir/undo.$number" || exit
    echo "$number" >>"$dir/numbers" || exit
fi

set -- "$units:$unit"*
[ ! -L "$1" ] || exit 0
find "${units%/*}" -name 'invocation:*.service' ! -name '*:user*@*' ! -name '*:ssh*@*' ! -name '*:deploy-ssh-*' -printf '%f %l\n' | cut -d : -f 2- >"$dir/invocations"
# The unit of a timer that was stopped a moment ago may still be loaded, so each one has a name of its own.
printf '%s' "$timer" >"$dir/timer.sh" &&
    timeout 120 systemd-run --quiet --no-ask-password --collect --unit="$unit$$.service" --description='deploy-ssh: undo of steps' \
        -E "PATH=$PATH" -E LC_ALL=C -p DefaultDependencies=no -p KillMode=process -p IgnoreSIGPIPE=no /bin/sh "$dir/timer.sh" >&2
