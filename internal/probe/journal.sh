# Reads what systemd has logged about units.
# global: start_message restart_message reload_message stop_message failure_message job_failure_message - matches for journalctl
# global: event_query read_events - the arguments for journalctl that export the events of units, and the awk rules that read them
# global: read_properties - the awk rules that read the properties of units

# systemd's messages about a unit, as fields of the journal; see sd-messages.h.
restart_message=MESSAGE_ID=5eb03494b6584870a536b337290809b3
# shellcheck disable=SC2034 # not every program reads it
reload_message=MESSAGE_ID=7b05ebc668384222baa8881179cfda54
start_message=MESSAGE_ID=39f53479d3a045ac8e11786248231fbf
# shellcheck disable=SC2034 # not every program reads it
stop_message=MESSAGE_ID=9d1aaa27d60140bd96365438aad20286
# shellcheck disable=SC2034 # not every program reads it
job_failure_message=MESSAGE_ID=be02cf6855d2428ba40df7e9d022f03d
failure_message=MESSAGE_ID=d9b373ed55a64feb8242e02dbe79a49c
success_message=MESSAGE_ID=7ad2d189f7e94e70a38c781354912448

# exec_logged MINUTES ARGUMENT...: becomes journalctl with these arguments, for what systemd has logged in the last minutes.
# Reading only the newest file of the journal takes 15 ms. Each file gets its own call, because a damaged one fails the whole call.
exec_logged() {
    local minutes="$1" machine volatile persistent
    shift
    exec 2>/dev/null
    read -r machine </etc/machine-id || exit 0
    volatile=/run/log/journal/$machine/system.journal
    persistent=/var/log/journal/$machine/system.journal
    set -- --since="-${minutes}min" _PID=1 "$@"
    if [ -r "$persistent" ]; then
        [ ! -r "$volatile" ] || timeout 10 journalctl -q --file="$volatile" "$@"
        exec timeout 10 journalctl -q --file="$persistent" "$@"
    fi
    [ -r "$volatile" ] || exit 0
    exec timeout 10 journalctl -q --file="$volatile" "$@"
}

# exec_logged_units MINUTES MESSAGE...: prints the units about which systemd has logged one of these in the last minutes.
exec_logged_units() { exec_logged "$@" -o cat --output-fields=UNIT; }

# These two do the same for a caller that goes on afterwards.
logged() (exec_logged "$@")
logged_units() (exec_logged_units "$@")

# shellcheck disable=SC2034 # not every program reads it
event_query="-o export --output-fields=UNIT,MESSAGE_ID,INVOCATION_ID $restart_message $start_message $failure_message $success_message"

# read_events begins an awk program. For each entry it sets field, unit, run, and event to start, restart, failure or success.
# shellcheck disable=SC2016,SC2034 # awk's variables; not every program reads it
read_events='
BEGIN {
    RS = ""; FS = "\n"
    events["39f5"] = "start"; events["5eb0"] = "restart"; events["d9b3"] = "failure"; events["7ad2"] = "success"
}
{
    for (i = 1; i <= NF; i++) field[substr($i, 1, index($i, "=") - 1)] = substr($i, index($i, "=") + 1)
    unit = field["UNIT"]; run = field["INVOCATION_ID"]; event = events[substr(field["MESSAGE_ID"], 1, 4)]
}'

# read_properties begins an awk program that reads systemctl show. For each unit it fills the array is.
# shellcheck disable=SC2016,SC2034 # awk's variables; not every program reads it
read_properties='
BEGIN { RS = ""; FS = "\n" }
{ split("", is); for (i = 1; i <= NF; i++) is[substr($i, 1, index($i, "=") - 1)] = substr($i, index($i, "=") + 1) }'
