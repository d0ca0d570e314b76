# Sorts units for a restart. systemd orders only the jobs that it already has, and systemctl 257 queues them one by one. So a
# database must be named before the application that is After= it.

# sort_by_after is an awk program. It reads the properties of the units in $ALL, and prints those of them that are in $CHOSEN.
sort_by_after='
function visit(n,    earlier, i) {
    if (n == "" || is_visited[n]++) return
    for (i = split(after[n], earlier); i > 0; i--) visit(number[earlier[i]])
    if (all[n] in is_chosen) print all[n]
}
BEGIN {
    count = split(ENVIRON["ALL"], all)
    for (i = split(ENVIRON["CHOSEN"], chosen); i > 0; i--) is_chosen[chosen[i]]
    n = 1
}
{ gsub(/["\\]/, "") } # systemctl quotes a name with a backslash, but only in a list
/^$/ { n++ }
sub(/^Id=/, "") { number[$0] = n }
sub(/^After=/, "") { after[n] = $0 }
END {
    for (n = 1; n <= count; n++) if (all[n] ~ /[.]socket$/) visit(n)
    for (n = 1; n <= count; n++) visit(n)
}'

# in_start_order ALL UNIT...: prints the units, each after those that it waits for, also by way of others among ALL. Sockets come
# first, because systemd starts none whose service runs.
in_start_order() {
    local all="$1" ordering
    shift
    if [ $# -lt 2 ]; then
        printf '%s\n' "$@"
        return
    fi
    # shellcheck disable=SC2086 # a list of names
    ordering=$(timeout 60 systemctl -p Id,After show -- $all) || {
        echo 'systemd does not say in which order the units start' >&2
        return 1
    }
    printf '%s\n' "$ordering" | ALL=$all CHOSEN=$* awk "$sort_by_after"
}
