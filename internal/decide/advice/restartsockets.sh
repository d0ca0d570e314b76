# Restarts the sockets in its arguments. systemd refuses to start one whose service runs. People paste this, so it is one line.
# shellcheck disable=SC2086 # a list of services
s=$(systemctl -P Triggers show "$@"); systemctl stop $s; systemctl restart "$@" $s
