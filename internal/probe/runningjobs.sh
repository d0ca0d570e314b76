# Describes the units that timers start, for systemd.Units.RunningTimerJobs.
set -f
started=$(timeout 30 systemctl -P Unit show '*.timer') || exit
# shellcheck disable=SC2086 # a list of names
[ -z "$started" ] || timeout 30 systemctl --property=Id,ActiveState,SubState,TriggeredBy,Restart,WantedBy show -- $started
