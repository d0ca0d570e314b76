# Undoes the steps and profiles that have cut the host off, and restarts what a login needs after that.
#
# uses: evidence.sh rescue.sh restore.sh rollback.sh loginpath/picture.sh probe/sshd.sh
# input: dir deploy - the guard's folder, and the deploy that it guards
# input: confirm - the seconds of --confirm-timeout
# input: restore secrets_settled - the script that restores the old secrets, and 1 if a test login has followed the new ones
# input: login_units - patterns for the units that a login may need
# global: has_restored_files - yes once a file or a secret is back
# global: sshd_has_read - what describe_sshd printed before the last undos

# undo_culprits: the restart of a tunnel often shows only what came before it, such as a file with a wrong token. So while the
# deployer stays away, this goes on with the files of earlier steps, and then with the settled secrets. Other undos can lose data,
# so those need a host that is visibly still broken.
undo_culprits() {
    local first suspects_files=no suspects_secrets=no
    [ -s "$dir/actions/culprits" ] || return 0
    first=$dir/actions/$(sed -n '$s/ .*//p' "$dir/actions/culprits")
    if [ -L "$dir/login-failed" ] || any_culprit has_restarted_carrier; then
        suspects_files=yes suspects_secrets=yes
    elif any_culprit may_have_reloaded_carrier; then
        suspects_files=yes
    fi
    has_restored_files=no
    sshd_has_read=$(describe_sshd)
    record_culprits

    # shellcheck disable=SC2046 # a list of numbers
    undo_each $(cut -d ' ' -f 1 "$dir/actions/culprits")
    secrets_are_settled || undo_secrets
    restart_for_login

    if [ -n "$(still_done file)" ]; then
        needs_more "$first" $suspects_files || return 0
        # shellcheck disable=SC2046 # a list of numbers
        undo_each $(still_done file)
        restart_for_login
    fi
    if secrets_are_settled && [ -n "$restore" ]; then
        needs_more "$first" $suspects_secrets || return 0
        undo_secrets
        restart_for_login
    fi
    if [ -n "$(still_done '*')" ]; then
        needs_more "$first" no || return 0
        restore_way_in 0 # the damage may be only a rule, whose removal loses no data
        is_still_damaged "$first" || return 0
        # shellcheck disable=SC2046 # a list of numbers
        undo_each $(still_done '*')
        restart_for_login
    fi
}

secrets_are_settled() { [ "$secrets_settled" = 1 ] || [ -L "$dir/actions/settled" ]; }

# needs_more CULPRIT SUSPECTED: gives the deployer time to log in. Without a suspicion, the host must also lack something that it had
# before that action.
needs_more() {
    ! login_comes $((confirm / 4 + 20)) 'it waits to see whether its undo has helped' || return 1
    [ "$2" = yes ] || is_still_damaged "$1"
}

newest_first() {
    local number
    number=$(readlink "$dir/actions/newest")
    while [ "$number" -gt 0 ]; do
        echo "$number"
        number=$((number - 1))
    done
}

# any_culprit FUNCTION: whether it succeeds for the files of one of them.
any_culprit() {
    local number
    while read -r number _; do
        if "$1" "$dir/actions/$number" </dev/null; then return 0; fi
    done <"$dir/actions/culprits"
    return 1
}

# still_done KIND: prints the actions of this kind up to the last culprit whose undo has not run, the last one first.
still_done() {
    local kind last number
    read -r last _ <"$dir/actions/culprits"
    for number in $(newest_first); do
        [ "$number" -le "$last" ] || continue
        has_undo_left "$dir/actions/$number" || continue
        read -r kind _ <"$dir/actions/$number.name"
        # shellcheck disable=SC2254 # it may be a pattern
        case $kind in $1) echo "$number" ;; esac
    done
}

has_undo_left() { [ -s "$1.undo" ] && [ ! -e "$1.undone" ] && has_begun "$1"; }

# in_words ACTION: prints how the record's sentences name it.
in_words() {
    local kind name
    read -r kind name <"$1.name"
    case $kind in
    profile) printf 'the profile %s\n' "$name" ;;
    restarts) echo 'our restarts' ;;
    *) printf 'the step "%s"\n' "$name" ;;
    esac
}

record_culprits() {
    local evidence number
    record_line deploy "$deploy"
    [ ! -L "$dir/login-failed" ] || tell event 'the host was cut off: a test login failed'
    while read -r number evidence; do
        [ -z "$evidence" ] || tell event "the host was cut off: $(in_words "$dir/actions/$number") had $evidence"
    done <"$dir/actions/culprits"
}

# undo_each NUMBER...: an undo has a time limit of its own. Its output stays on the host, because it may have its input.
undo_each() {
    local action kind name number outcome
    for number; do
        action=$dir/actions/$number
        has_undo_left "$action" || continue
        read -r kind name <"$action.name"
        printf 'deploy-ssh: undoing %s\n' "$(in_words "$action")"
        if sh "$action.undo" 3<"$action.input" </dev/null >>"$dir/undo.log" 2>&1; then outcome=undid; else outcome=not-undone; fi
        : >"$action.undone"
        [ "$kind" != file ] || has_restored_files=yes
        [ "$kind" = profile ] || kind=step
        record_line $outcome "$kind $name"
    done
}

undo_secrets() {
    [ -n "$restore" ] && [ ! -e "$dir/secret-users" ] || return 0
    if ! restore_secrets; then
        record_line not-undone secrets
    elif [ -e "$dir/secret-users" ]; then
        has_restored_files=yes
        record_line undid secrets
        cut -d ' ' -f 1 "$dir/secret-users" >"$dir/actions/stale"
    fi
}

# restart_for_login: restarts the services that have read what is now undone: the users of restored secrets, and what the undone
# actions have restarted or broken, if a login needs it. Only a carrier is started although it was stopped.
restart_for_login() {
    local number reason unit
    {
        for number in $(newest_first); do
            if [ -e "$dir/actions/$number.undone" ] || grep -q "^$number " "$dir/actions/culprits"; then disturbed_by "$dir/actions/$number"; fi
        done
        [ ! -e "$dir/actions/stale" ] || sed 's/$/ secret/' "$dir/actions/stale"
    } | sort -s -k 2,2 | awk '!seen[$1]++' | while read -r unit reason; do
        restart_service "$unit" "$reason" </dev/null
    done
    rm -f "$dir/actions/stale"
    reload_sshd
}

# reload_sshd: undos run in reverse, so the undo of a reload comes before that of the file which it has loaded. An sshd that could not
# start with the restored files keeps running as it is.
reload_sshd() {
    local files unit
    files=$(describe_sshd)
    [ "$files" != "$sshd_has_read" ] || return 0
    sshd_has_read=$files
    ask_sshd ''
    [ -z "$sshd_fault" ] || return 0
    for unit in sshd.service ssh.service; do
        grep -q ":$unit\$" "$dir/services" || continue
        timeout 10 systemctl reset-failed $unit 2>/dev/null
        if timeout 60 systemctl reload-or-restart $unit; then tell event "it reloaded $unit"; else tell event "it could not reload $unit"; fi
    done
}

# disturbed_by ACTION: prints "UNIT carrier" or "UNIT login". A carrier that the action has only touched may have been reloaded.
disturbed_by() {
    local unit
    ended_units "$1" | while read -r unit _; do
        if is_carrier "$1" "$unit"; then echo "$unit carrier"; elif login_may_need "$unit"; then echo "$unit login"; fi
    done
    [ "$has_restored_files" = yes ] && may_have_reloaded_carrier "$1" || return 0
    sed -n 's/^controls \(.*\)/\1 login/p' "$1.names"
}

login_may_need() (
    set -f
    for pattern in $login_units; do
        # shellcheck disable=SC2254 # it is a pattern
        case $1 in $pattern) exit 0 ;; esac
    done
    exit 1
)

# restart_service UNIT REASON: a job does its work and ends, as a backup does. It carries no connection, and a second run could do harm.
restart_service() {
    case $1 in sshd@* | ssh@*) return 0 ;; *.service) ;; *) return 0 ;; esac
    case $2,$(timeout 10 systemctl -p Type,RemainAfterExit,TriggeredBy,ActiveState show -- "$1" | sort | tr '\n' ' ') in
    *RemainAfterExit=no*Type=oneshot* | secret,*.timer*) return 0 ;;
    carrier,*) ;;
    *ActiveState=inactive*) return 0 ;;
    esac
    printf 'deploy-ssh: restarting %s\n' "$1"
    timeout 10 systemctl reset-failed -- "$1" 2>/dev/null
    if timeout 60 systemctl restart -- "$1"; then record_line restarted "$1"; else tell event "it could not restart $1"; fi
}
