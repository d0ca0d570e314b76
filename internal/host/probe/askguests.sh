# Reads which containers and guests would stop with some services, as if these had restarted and nothing had come back.
# uses: guests.sh
# input: services - their names
# input: ends_live_restore - 1 if the new system turns off that setting of Docker

for service in $services; do
    [ "$service,$ends_live_restore" = docker.service,0 ] && has_live_restore /run/current-system && continue
    printf '%s\n' /run/systemd/units/invocation:*.scope "$service active" | stopped_guests /run/current-system - /dev/null
done
