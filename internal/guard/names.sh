# Lists the ways in which a command can touch a carrier of our login. command.go describes commands in the same form:
#   calls PROGRAM    one of the carrier's programs, or their usual client
#   controls UNIT    its unit, as an argument of systemctl
#   puts FILE        a file on its command line
#
# uses: loginpath/facts.sh

# name_carriers PICTURE: reads the command lines of the carriers that run now.
name_carriers() {
    local process unit word
    ! grep -q '^wireguard ' "$1.link" || printf 'calls %s\n' wg wg-quick networkctl
    list_carriers "$1" services | while read -r unit _; do
        printf 'controls %s\n' "$unit"
        grep -lsF "/$unit" /proc/[0-9]*/cgroup | while read -r process; do
            tr '\0=' '\n' <"${process%/*}/cmdline" | {
                read -r word && name_program "${word##*/}"
                while read -r word; do name_file "$word"; done
            }
        done
    done
} 2>/dev/null

# name_program NAME: tailscale is the client of tailscaled, and zerotier-cli that of zerotier-one. A step that calls a shell, a common
# tool or ssh doesn't touch a tunnel that runs the same program.
name_program() {
    case $1 in sh | bash | dash | sleep | cat | env | timeout | python* | perl* | node | java | ssh | sshd*) return 0 ;; esac
    printf 'calls %s\n' "$1" "${1%d}" "${1%d}ctl" "${1%-*}-cli"
}

# name_file WORD: a script on the command line of its interpreter is a program too.
name_file() {
    case $1 in /*) [ -f "$1" ] || return 0 ;; *) return 0 ;; esac
    printf 'puts %s\n' "$1"
    [ ! -x "$1" ] || name_program "${1##*/}"
}
