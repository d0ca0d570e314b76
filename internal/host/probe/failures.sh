# Lists the failed units.
# uses: say.sh jobs.sh
# optional: states - set by look in steady.sh

# failed_units: prints the failed units, one a line, with those that wait for their next restart
# after a failure. Fails with the reason when systemd doesn't list them, so that this doesn't pass
# for "none". It doesn't ask systemd again when look has just done so.
failed_units() {
    local listed unit active
    case ${states:-} in
    *' ActiveState=failed'* | *' SubState=auto-restart'*)
        printf '%s\n' "$states" | sed -nE '/ ActiveState=failed/s/ .*//p;/ SubState=auto-restart/{/ Result=/s/ .*//p;}'
        return 0
        ;;
    ?*) return 0 ;;
    esac
    listed=$(timeout 30 systemctl --state=failed,auto-restart --plain --no-legend --no-pager --full list-units 2>/dev/null) || {
        # The second call is for the message alone: in the list it would pass for units.
        listed=$(timeout 30 systemctl --state=failed --no-legend --no-pager list-units 2>&1 >/dev/null)
        printf '%s\n' "${listed:-systemctl gave no answer within 30 s}"
        return 1
    }
    [ -n "$listed" ] && printf '%s\n' "$listed" | while read -r unit _ active _; do
        [ -n "$unit" ] || continue
        [ "$active" = activating ] && [ "$(timeout 10 systemctl -P Result show "$unit")" = success ] && continue
        printf '%s\n' "$unit"
    done
    return 0
}

# failures: prints the failed units as facts.
failures() {
    local units unit
    if units=$(failed_units); then
        say units-read yes
        [ -n "$units" ] || return 0
        printf '%s\n' "$units" | while read -r unit; do say failed "$unit"; done
        # shellcheck disable=SC2086 # a list of names
        explain_failures $units
    else
        say units-error "$(printf '%s' "$units" | head -n 1)"
    fi
}
