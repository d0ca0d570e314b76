# Prints the inputs of services whose values have changed, from which the deployer finds the stale services; see host/inputs.go.
# uses: carriers.sh inputs.sh services.sh

# print_changes is an awk program. A value is printed as a number, which only tells whether two values of one input are equal.
# Its last line names the services that the changes concern.
# shellcheck disable=SC2016 # awk's variables
print_changes='
function numbered(input, value) {
    if (!((input, value) in number)) number[input, value] = ++numbers[input]
    return value == "=" ? "missing" : number[input, value]
}
BEGIN {
    for (input in has_changed) {
        $0 = input
        line = "input " input " " numbered(input, present[input])
        for (i = 1; i <= count[input]; i++) line = line " " seen[input, i] "=" numbered(input, was[input, i])
        print line
        concerned[$1]
        if ($2 == "secret") changed[$3] = "earlier"
        has_input = 1
    }
    if (!has_input) exit
    for (path in before) if (digest[path] != before[path] && digest[path] != "=") changed[path] = "rotated"
    for (path in changed) {
        if (!has_secret++) find_declared()
        print "secret-history", path, changed[path], reload_units[path]
    }
    for (user in users) {
        $0 = user
        if (!has_secret || $1 == "-" || !($2 in changed || $2 ~ /%/)) continue
        print "secret-user", user
        sub(/@[.]/, "@*.", $1)
        concerned[$1]
    }
    for (unit in was_stale) print "was-stale", unit
    for (name in concerned) {
        names = names " " name
        sub(/[*].*/, "", name)
        for (unit in running) if (unit == name || name ~ /@$/ && index(unit, name) == 1) print "service-run", unit, running[unit], started[unit]
    }
    print "concerned" names
}'

# say_stale: also prints the missing secrets. agenix's unit succeeds unless its last secret fails, so only its journal has the cause.
say_stale() {
    local found
    if lacks_secrets; then
        printf '%s\n' "$missing_secrets" | sort | sed 's/^/undecrypted /'
        [ ! -L /run/systemd/units/invocation:agenix-install-secrets.service ] ||
            timeout 10 journalctl -b -q -o cat -u agenix-install-secrets 2>/dev/null | grep -E '^(age: error|Error): ' | sed -n '$s/^/age-error /p'
    fi
    [ ! -e "$inputs_note.failed" ] || echo stale-unread yes
    [ -r "$inputs_note" ] || return 0
    found=$(with_inputs "$print_changes") || { echo stale-unread yes && return; }
    [ -n "$found" ] || return 0
    printf '%s\n' "$found" | sed '$d'
    say_services "$(printf '%s\n' "$found" | sed -n '$s/^concerned //p')" || echo stale-unread yes
    say_carriers | sort -u
}
