# Puts restarts that follow a switch, or need none, under a rollback timer of their own. Takes SECONDS and UNITS: it starts the timer
# if there are units to restart, and the time for the test login begins in so many seconds. After its rollback, the status is 76.
#
# uses: launch.sh host/probe/clock.sh
# input: dir toplevel - a folder of its own, and the running system
# input: back_unit back_script old old_shell - see start.sh
[ -n "$2" ] || [ -d "$dir" ] || exit 0
[ "$(readlink "$dir/decided")" != back ] || exit 76
umask 077
clock
mkdir -p "$dir" && ln -sfn $((now + $1)) "$dir/login-due" && printf '%s\n' "$2" >>"$dir/restarts" || exit
[ ! -L "/run/systemd/units/invocation:$back_unit" ] && [ ! -L "$dir/decided" ] || exit 0
for earlier in /run/deploy-ssh/*/restarts; do [ ! -e "${earlier%/*}/back.result" ] || rm -rf "${earlier%/*}"; done
ln -sfn $$ "$dir/test.began" && write test.toplevel "$toplevel" && write old-sh "$old_shell" &&
    write_run back.sh "$back_script" "$old" && start_timer >&2
