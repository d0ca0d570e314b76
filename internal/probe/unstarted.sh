# Prints when an activation began, and what systemd knows about some services and their triggers, for host.ParseStarts. It gives
# systemd's timestamps, because the journal may lack any entry.
# uses: units.sh
# input: id names - the deploy that has activated, and the services without ".service"

read -r began <"/run/deploy-ssh/$id/test.before" || exit
printf 'Began=%s\n\n' "$began"
units=
for service in $names; do
    case $service in */*) continue ;; esac # systemd doesn't know those of a container
    units="$units $service.service"
done
# shellcheck disable=SC2086,SC2046 # lists of names
{
    services=$(exec_describe Id,ActiveState,Job,InactiveEnterTimestampMonotonic,InactiveExitTimestampMonotonic,TriggeredBy,WantedBy,RequiredBy,BoundBy $units) || exit
    printf '%s\n\n' "$services"
    (exec_describe Id,ActiveState $(printf '%s\n' "$services" | sed -n 's/^TriggeredBy=//p'))
}
