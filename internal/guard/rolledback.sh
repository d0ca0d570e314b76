# Waits for the end of the rollback timer, and succeeds if the host then runs its old system. It needs no root.
#
# uses: probe/clock.sh probe/systems.sh probe/units.sh
# input: unit old - the timer's unit, and the old system
# input: limit - how many seconds to wait
clock
deadline=$((now + limit))
until has_ended "$unit"; do
    clock
    [ "$now" -lt $deadline ] || exit 1
    sleep 2
done
leads_to /run/current-system "$old"
