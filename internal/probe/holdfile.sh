# The last deploy that has changed this host is in one line: "ID BOOT UNTIL REBOOT WHO". It holds the host until the uptime
# UNTIL of the boot BOOT, and for the first REBOOT seconds of another boot. The line stays when the hold is over, so a deploy
# can tell whether another one has come in between.
# global: hold_file
# global: held_by held_boot held_until held_reboot held_who - set by read_hold

hold_file=/nix/var/deploy-ssh-hold

# read_hold: sets held_by, held_boot, held_until, held_reboot and held_who. Fails if there is no such line: a damaged one
# must keep nobody out.
# shellcheck disable=SC2034 # not every program reads them all
read_hold() {
    local number
    [ -f $hold_file ] && [ -r $hold_file ] && read -r held_by held_boot held_until held_reboot held_who <$hold_file || return 1
    case $held_by in '' | *[!A-Za-z0-9-]*) return 1 ;; esac
    for number in "$held_until" "$held_reboot"; do
        case $number in '' | *[!0-9]* | 0?* | ??????????*) return 1 ;; esac
    done
    [ ${#held_by} -le 64 ] && [ ${#held_who} -le 4000 ]
}
