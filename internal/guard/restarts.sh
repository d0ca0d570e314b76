# Puts restarts that follow a switch, or need none, under the guard. Takes SECONDS and UNITS: if there are units to restart, it
# starts the guard or joins that of earlier steps, and the time for the test login begins in so many seconds. After its rollback, the status is 76.
#
# uses: switching/launch.sh probe/clock.sh
# input: dir toplevel - the guard's folder, and the running system
# input: back_unit back_script old old_shell - see start.sh
[ -n "$2" ] || [ -e "$dir/restarts" ] || exit 0
[ "$(readlink "$dir/decided")" != back ] || exit 76
if [ -L "$dir/decided" ] && [ ! -e "$dir/restarts" ]; then
    echo 'nothing was restarted, because the guard had ended while the connection was lost' >&2
    exit 1
fi
umask 077
clock
mkdir -p "$dir" && ln -sfn $((now + $1)) "$dir/login-due" && printf '%s\n' "$2" >>"$dir/restarts" || exit
ln -sfn $$ "$dir/test.began" && write test.toplevel "$toplevel" || exit
[ ! -L "/run/systemd/units/invocation:$back_unit" ] && [ ! -L "$dir/decided" ] || exit 0
for earlier in /run/deploy-ssh/*/restarts; do [ ! -e "${earlier%/*}/back.result" ] || rm -rf "${earlier%/*}"; done
write old-sh "$old_shell" && write_run back.sh "$back_script" "$old" && start_guard >&2
