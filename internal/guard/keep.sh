# Stands in for a deployer that was interrupted or killed while it activated a major upgrade. The guard runs it after the activation.
# If nothing suggests that the switch could have locked anybody out, it settles the guard and makes the boot entry. In any doubt it
# ends, and the guard rolls back.
#
# uses: switching/decision.sh names.sh switching/sshd.sh loginpath/facts.sh loginpath/picture.sh
# uses: probe/clock.sh probe/deploys.sh probe/failures.sh probe/health.sh probe/notes.sh
# uses: probe/inputs.sh probe/steady.sh probe/systems.sh
# input: dir toplevel running - the deploy's folder, its system, and the one that ran before
# input: login_user login_units - who must get in, and patterns for the units that a login may need
# input: settle - how many milliseconds the services must stay up
# input: entry_script - the program start.sh for the boot entry
# optional: had_peer - our login; see load_network
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh

doubt() {
    printf 'deploy-ssh: not keeping the upgrade, because %s\n' "$1"
    exit 0
}

# login_settings SYSTEM: prints a digest of each of its files that a login depends on. A unit names its programs by their hashes.
# A carrier's unit and files count too, because it may read them only at the next boot.
# shellcheck disable=SC2046,SC2086 # patterns
login_settings() (
    set -f
    cd "$1/etc" || { echo "$1" && exit; }
    set -- ssh pam.d/sshd pam.d/sudo sudoers doas.conf nsswitch.conf sysctl.d systemd/network NetworkManager
    set -- "$@" $(sed -n 's,^puts /etc/,,p' "$dir/carriers.names")
    for unit in $login_units $(sed -n 's/^controls //p' "$dir/carriers.names"); do
        set +f
        set -- "$@" systemd/system/$unit systemd/system/$unit.d systemd/system/*.wants/$unit
    done
    find -L "$@" -type f -exec sha256sum {} + 2>/dev/null | sort
)

# picture_is_unchanged: any unit or activation snippet may have changed the path of our login, or restarted one of its carriers.
picture_is_unchanged() {
    take_picture "$dir/after" "$login_user" "$dir/before"
    [ "$(list_facts "$dir/before" "$dir/before" | sort -u)" = "$(list_facts "$dir/after" "$dir/before" | sort -u)" ]
}

load_network
case $had_peer in '' | 127.* | ::1) doubt 'a service of this host may carry the connection' ;; esac
[ -s "$dir/before.files" ] || doubt 'the host has no picture of our login from before the switch'
name_carriers "$dir/before" >"$dir/carriers.names"
[ "$(login_settings "$running")" = "$(login_settings "$toplevel")" ] || doubt 'the new system changes sshd, the firewall or the network'

grep -qsx 'exit-status [04]' "$dir/test.result" || doubt 'the activation has failed'
clock
ln -sfn $((now + settle / 1000)) "$dir/login-due"
sleep $((settle / 1000))

leads_to /run/current-system "$toplevel" || doubt 'the host runs another system'
check_sshd
! hides_fault "$dir" 4 || doubt 'the activation has failed'
! lacks_secrets || doubt 'the network or the login may need a missing secret'
look recent
list_failed || doubt 'systemd lists no units'
find_failing
for unit in $failed_list $failing; do grep -qxF -- "$unit" "$baseline_note" || doubt "$unit has failed"; done
if [ -L "$dir/refused" ] || [ -n "$(host_fault)" ] || ! picture_is_unchanged; then doubt 'a login may no longer work'; fi

${hold_id:+hold} || exit
settle_guard "$dir" || exit 0
(eval "$entry_script")
${hold_id:+release_hold}
