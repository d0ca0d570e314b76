# Keeps an activation from leaving sshd unable to start. Its next restart would lose the host, long after the rollback timer has ended.
# host.SSHD describes the facts in $dir/sshd.
#
# uses: loginpath/owners.sh
# uses: probe/say.sh probe/sshd.sh
# input: dir toplevel running - the deploy's folder, its system, and the one that ran before
# input: fresh rollback - 1 if the last deploy had ended well, and 1 in a rollback
# global: sshd_note - exists if a failed deploy has broken sshd, and has "SYSTEM REASON" if restoring modes has repaired that
# global: keys_note - the host keys that sshd loaded before a deploy broke it, until it works again
sshd_note=/run/deploy-ssh/broke-sshd
keys_note=/run/deploy-ssh/sshd-keys

# note_sshd: asks before the activation, if OpenSSH serves our login.
note_sshd() {
    local earlier=''
    if [ "$fresh" = 1 ] && [ -e $sshd_note ]; then rm -f $sshd_note; fi
    is_served_by_sshd || return 0
    if [ -e $sshd_note ] && [ -s $keys_note ]; then read -r earlier <$keys_note; fi
    ask_sshd "$earlier"
    printf '%s\n' "$sshd_fault" >"$dir/sshd.before"
    printf '%s\n' "$earlier$sshd_keys" >"$dir/sshd.keys"
} 2>/dev/null

# ask_sshd_again: asks whether sshd could start with the host keys that note_sshd has found.
ask_sshd_again() {
    local keys=''
    [ ! -s "$dir/sshd.keys" ] || read -r keys <"$dir/sshd.keys"
    ask_sshd "$keys"
}

# could_start_before: a second try must not pass because the first one has done the harm.
could_start_before() {
    local fault
    read -r fault <"$dir/sshd.before"
    [ -z "$fault" ] || { [ -e $sshd_note ] && [ "$rollback" != 1 ]; }
}

# check_sshd: asks after the activation, once for each deploy. A switch doesn't repeat what has broken sshd, but the next boot would.
check_sshd() {
    local culprit='' reason
    [ -e "$dir/sshd.before" ] && [ ! -e "$dir/sshd" ] || return 0
    [ ! -s $sshd_note ] || read -r culprit reason <$sshd_note
    if [ "$culprit" = "$toplevel" ] && [ "$running" = "$toplevel" ]; then
        say sshd-broken "$reason" >"$dir/sshd"
        return 0
    fi
    if [ -s $sshd_note ] && [ -s "$dir/before.files" ]; then
        timeout 60 systemctl try-restart systemd-tmpfiles-resetup.service </dev/null >/dev/null 2>&1
    fi
    ask_sshd_again
    if [ -z "$sshd_fault" ]; then
        [ ! -e $sshd_note ] || rm -f $sshd_note
        recall_lost_keys
    elif could_start_before; then
        repair_sshd
    else
        say sshd-fault "$sshd_fault" >"$dir/sshd"
    fi
}

# recall_lost_keys: names a key that an earlier deploy has lost. It is asked for apart, so that it excuses no new fault.
recall_lost_keys() {
    local keys
    [ -s $keys_note ] || return 0
    read -r keys <$keys_note
    ask_sshd "$keys"
    if [ -z "$sshd_fault" ]; then rm -f $keys_note; else say sshd-fault "$sshd_fault" >"$dir/sshd"; fi
}

# repair_sshd: restores the noted owners and modes. If that doesn't help, it has the rollback timer begin at once.
repair_sshd() {
    local broken="$sshd_fault" owner mode file
    say sshd-broken "$broken" >"$dir/sshd"
    changed_files | while read -r owner mode file; do
        if restore_file "$owner" "$mode" "$file"; then say sshd-restored "$file"; fi
    done >>"$dir/sshd"
    ask_sshd_again
    if [ -z "$sshd_fault" ]; then
        printf '%s %s\n' "$toplevel" "$broken" >$sshd_note
        restart_new_sshd
        return 0
    fi
    : >$sshd_note
    [ ! -s "$dir/sshd.keys" ] || cp "$dir/sshd.keys" $keys_note
    say sshd-fault "$sshd_fault" >>"$dir/sshd"
    [ -e "$dir/back.sh" ] && ln -s back "$dir/decided" 2>/dev/null || return 0
    [ ! -p "$dir/back.wake" ] || : <>"$dir/back.wake"
}

# restart_new_sshd: an sshd that has started during the switch serves only the keys that it could load then. An older one has them all.
# A reload also starts it again, which shows only in its pid file.
restart_new_sshd() {
    local unit started reloaded
    reloaded=$(stat -c %Y /run/sshd.pid 2>/dev/null) || reloaded=0
    for unit in sshd.service ssh.service; do
        started=$(stat -c %Y "/run/systemd/units/invocation:$unit") || continue
        [ "$reloaded" -le "$started" ] || started=$reloaded
        [ "$started" -lt "$(stat -c %Y "$dir/sshd.before")" ] || timeout 30 systemctl try-restart $unit
    done </dev/null >/dev/null 2>&1
}

# say_sshd test|back: prints what check_sshd has found, or whether the rollback has helped.
say_sshd() {
    [ -s "$dir/sshd" ] || return 0
    if [ "$1" = test ]; then
        cat "$dir/sshd"
    elif [ "$1" = back ]; then
        ask_sshd_again
        [ -z "$sshd_fault" ] || say sshd-fault "$sshd_fault"
    fi
}
