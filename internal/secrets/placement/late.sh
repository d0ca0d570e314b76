# Finds the secrets that have waited for their owners.
# uses: owners.sh probe/secrets.sh
# input: secrets - see probe/secrets.sh
# input: spared - the secrets to leave as they are
# global: lacks_accounts - 1 if a secret's owner or group still doesn't exist; set by each_late_secret

# each_late_secret FUNCTION: calls it with FILE OWNER GROUP MODE UNITS for each secret whose permissions can be corrected by now.
# shellcheck disable=SC2034 # not every program reads lacks_accounts
each_late_secret() {
    local name owner group mode file units
    lacks_accounts=''
    # shellcheck disable=SC2086 # its words
    read_permissions $secrets
    while read -r name owner group mode _ _ file units; do
        [ -f "$file" ] || continue
        case " $spared " in *" $name "*) continue ;; esac
        if ! has_accounts "$owner" "$group"; then
            lacks_accounts=1
        elif ! has_permissions "$file" "$owner" "$group" "$mode"; then
            "$1" "$file" "$owner" "$group" "$mode" "$units" || return
        fi
    done <<END
$secrets
END
}
