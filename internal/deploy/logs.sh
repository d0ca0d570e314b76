# Runs journalctl with this script's arguments, and masks the secrets that the host has.
# uses: util/redact/declared.sh
# input: since_deploy - 1 to leave out the lines from before the running system's deploy
# input: masks - 0 if the arguments ask for no messages
# input: node_secrets - the paths of the node's own secrets, separated by spaces

# deploy_time: prints when that deploy began, by the host's own clock.
deploy_time() {
    local since set_at linked run began ended
    since=$(stat -c %Y /run/current-system) || return
    # A boot makes that link again. Other tools set the profile just before they activate.
    if [ "$(readlink -f /nix/var/nix/profiles/system)" = "$(readlink -f /run/current-system)" ]; then
        set_at=$(stat -c %Y /nix/var/nix/profiles/system)
        [ "$set_at" -ge "$since" ] || since=$set_at
    fi
    # Our own activation makes the link only after it has stopped units and run its scripts.
    linked=$since
    for run in /run/deploy-ssh/*/test.sh; do
        began=$(stat -c %Y "$run" 2>/dev/null) || continue
        ended=$(stat -c %Y "${run%.sh}.result" 2>/dev/null) || ended=$linked
        if [ "$began" -lt "$since" ] && [ "$ended" -ge "$linked" ]; then since=$began; fi
    done
    echo "$since"
}

# masked_journal ARGUMENT...: ends with the status of journalctl, unless the masking fails. sh may lack pipefail.
masked_journal() {
    local status
    { status=$({ { journalctl "$@" 3>&- 4>&-; echo $? >&3; } | mask_each_line >&4 3>&-; } 3>&1); } 4>&1 || return
    return "${status:-1}"
}

show_journal() {
    local since
    if [ "$since_deploy" = 1 ]; then
        since=$(deploy_time) || return
        set -- --since="@$since" "$@"
    fi
    include_placed_secrets "$node_secrets"
    if [ "$masks" = 0 ] || ! has_secrets; then exec journalctl "$@"; fi
    masked_journal "$@"
}

show_journal "$@"
