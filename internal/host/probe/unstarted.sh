# Prints those of some services that only wait for a timer, and have run no command since an activation began. It goes by systemd's
# timestamps, because the journal may lack any entry.
# uses: journal.sh units.sh
# input: id names - the deploy that has activated, and the services without ".service"

# timers_of_untouched is an awk program. It prints the triggers of a service that has been down since the time BEGAN. A socket or a
# path can start one at any moment, and one that is wanted may be down because its migration has failed in another unit.
timers_of_untouched='
is["ActiveState"] != "inactive" || (is["Job"] is["WantedBy"] is["RequiredBy"] is["BoundBy"]) != "" { next }
is["TriggeredBy"] ~ /^([^ ]+[.]timer ?)+$/ && is["InactiveEnterTimestampMonotonic"] / 1000 < ENVIRON["BEGAN"] + 0 { print is["TriggeredBy"] }'

read -r began <"/run/deploy-ssh/$id/test.before" || exit
for service in $names; do
    case $service in */*) continue ;; esac # systemd doesn't know those of a container
    timers=$(describe ActiveState,Job,InactiveEnterTimestampMonotonic,TriggeredBy,WantedBy,RequiredBy,BoundBy "$service.service" |
        BEGAN=$began awk "$read_properties$timers_of_untouched")
    # systemd forgets the times of a unit that it unloads, which an active timer prevents.
    # shellcheck disable=SC2086 # a list of names
    if describe ActiveState $timers | grep -qx ActiveState=active; then printf '%s\n' "$service"; fi
done
