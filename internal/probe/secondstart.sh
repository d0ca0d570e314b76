# Gives a second start to the services that have failed during a change, and whose own restart is too far off to wait for. A client
# may only have lost its server for a moment.
# uses: containers.sh notes.sh say.sh steady.sh users.sh
# optional: states - set by look in steady.sh
# global: still_starting - the services whose second start has not ended in time

# await_recovery SETTLE [ANNOUNCE]: is await_steady with those second starts. They come last, when the servers are up.
# shellcheck disable=SC2086 # lists of names
await_recovery() {
    local waiting='' units unit patience=10000
    await_steady "$@"
    for _ in 1 2 3 4 5 6; do
        [ -s "$users_note" ] || break
        unit=$(ask_users crashing)
        [ -n "$unit" ] || break
        "${2:-:}" 5 "${unit%%"$newline"*}" restarted
        rest 5000
    done
    case $states in *' SubState=auto-restart'*) waiting=$(exec_unsteady "$1" "$baseline_note" | sed -n 's/ waits$//p' | sort -n) ;; esac
    if [ -n "$waiting" ]; then
        units=$(printf '%s\n' "$waiting" | cut -d ' ' -f 2)
        patience=$(printf '%s\n' "$waiting" | sed -n '$s/ .*//p')
        for unit in $units; do "${2:-:}" $((patience / 1000 + 45)) "$unit" waits; done
        timeout 45 systemctl restart -- $units </dev/null 2>/dev/null
        [ $? != 124 ] || still_starting=$units
    else
        # We don't see a container's own restarts, so they get the same time.
        ask_containers
        [ -n "$failed_inside" ] && printf '%s\n' "$failed_inside" | grep -qvxFf "$baseline_note" 2>/dev/null || return 0
    fi
    rest "$patience"
    await_steady "$@"
}
