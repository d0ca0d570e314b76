# Prints those of some units that an older system has too, but with other settings.
# uses: probe/jobs.sh
# input: old new - the two systems
# input: units - one on each line

printf '%s\n' "$units" | while read -r unit; do
    [ -n "$(definition "$old" "$unit")" ] || continue
    [ "$(configuration "$old" "$unit")" = "$(configuration "$new" "$unit")" ] || printf '%s\n' "$unit"
done
