# Prints those of some services that are known to have run no command since an activation began. It goes by systemd's timestamps,
# because the journal may lack any entry.
# uses: journal.sh started.sh units.sh
# input: id names - the deploy that has activated, and the services without ".service"

# is_untouched is an awk program. It prints what refers to a service that has been down since the time BEGAN. If STOPPED is set,
# the switch has stopped it while systemd still had its old unit.
is_untouched='
is["ActiveState"] == "inactive" && is["Job"] == "" && is["InactiveExitTimestampMonotonic"] / 1000 < ENVIRON["BEGAN"] + 0 {
    if (ENVIRON["STOPPED"] == "" && is["InactiveEnterTimestampMonotonic"] / 1000 >= ENVIRON["BEGAN"] + 0) next
    print is["TriggeredBy"], is["WantedBy"], is["RequiredBy"]
}'

read -r began <"/run/deploy-ssh/$id/test.before" || exit
for service in $names; do
    case $service in */*) continue ;; esac # systemd doesn't know those of a container
    referrers=$(describe ActiveState,Job,InactiveExitTimestampMonotonic,InactiveEnterTimestampMonotonic,TriggeredBy,WantedBy,RequiredBy "$service.service" |
        BEGAN=$began STOPPED=$(stopped_by_switch <"/run/deploy-ssh/$id/test.log" | grep -xF -- "$service.service") awk "$read_properties$is_untouched")
    # systemd forgets the times of a unit that it unloads, which an active unit prevents by referring to it.
    # shellcheck disable=SC2086 # a list of names
    if describe ActiveState $referrers | grep -qx ActiveState=active; then printf '%s\n' "$service"; fi
done
