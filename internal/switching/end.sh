# systemd runs this as ExecStopPost, with a deploy's directory and the name of a run. It records how
# the run ended, whatever ended it.
dir=$1 name=$2
[ -e "$dir/$name.sh" ] || exit 0 # It never began, see wait_to_begin.
[ "$name" != back ] || [ "$EXIT_CODE" = exited ] || exit 0 # The guard starts again after a signal.
[ ! -d "$dir/actions" ] || rm -f "$dir"/actions/*      # The input of an undo can be a secret.
if [ "$SERVICE_RESULT" = timeout ]; then
    timeout 10 systemctl --plain --no-legend --full list-jobs 2>/dev/null | while read -r _ unit type state; do
        [ "$state" = running ] && printf 'job %s %s\n' "$type" "$unit"
    done >"$dir/$name.jobs"
fi
# This overwrites the byte that start wrote, so there is room for it even when /run is full by now.
read -r now _ </proc/uptime
printf 'service-result %s\nexit-code %s\nexit-status %s\nended-at %s\n' "$SERVICE_RESULT" "$EXIT_CODE" "$EXIT_STATUS" "${now%.*}" 1<>"$dir/$name.result.new" &&
    mv "$dir/$name.result.new" "$dir/$name.result"
# Who follows the run waits in open(2) for this.
if [ -p "$dir/$name.wake" ]; then
    : <>"$dir/$name.wake"
fi
