# Finds out who holds the lock of switch-to-configuration.
# global: lock
# global: lock_pid - set by lock_is_held

lock=/run/nixos/switch-to-configuration.lock

# command_of PID: the beginning of its command line, in quotes. Any user can hold the lock, so
# this text is not to be trusted.
command_of() {
    local command
    command=$(tr '\0\n\r"' '    ' <"/proc/$1/cmdline" 2>/dev/null | cut -c 1-80)
    [ -n "$command" ] && printf '"%s"' "${command% }"
}

# lock_file: prints the lock's device and inode, as the kernel's lists of locks have them.
lock_file() {
    local file dev
    file=$(stat -c '%D %i' "$lock") && dev=$((0x${file% *}))
    printf '%02x:%02x:%d' $((dev >> 8 & 0xfff)) $((dev & 0xff | dev >> 12 & 0xfff00)) "${file#* }"
}

# lock_is_held: whether a process holds the lock, whose id is then in $lock_pid. It reads /proc/locks instead of trying the lock,
# because a try could get in the way of a switch that starts at the same moment. It reads that file at once, because the read of
# bash would have the kernel list all locks again for each line.
lock_is_held() {
    local locks file
    [ -e "$lock" ] || return 1
    locks=$(exec grep '^[0-9]*: FLOCK ' /proc/locks) || return 1
    file=$(lock_file)
    case $locks in *" $file "*) ;; *) return 1 ;; esac
    lock_pid=${locks%%" $file "*}
    lock_pid=${lock_pid##* }
}

# lock_holder: prints who holds the lock, as 'pid N ("command"), since TIME'. Fails when nobody does. Old versions of
# switch-to-configuration wait for the lock without a message, so scripts call this first.
lock_holder() { lock_is_held && describe_holder; }

# describe_holder: prints the process that lock_is_held has found.
describe_holder() {
    local command
    if command=$(command_of "$lock_pid"); then
        printf 'pid %s (%s), since %s\n' "$lock_pid" "$command" "$(stat -c %y "/proc/$lock_pid" | cut -d. -f1)"
    else
        lock_heir || printf 'a process that has ended (pid %s)\n' "$lock_pid"
    fi
}

# lock_heir: prints which process has inherited the lock from one that took it and has ended.
# Fails when none has. In a container /proc/locks doesn't show such locks.
lock_heir() {
    local fd heir
    fd=$(exec find /proc/[0-9]*/fd -maxdepth 1 -lname "$lock" -print -quit 2>/dev/null)
    [ -n "$fd" ] || return 1
    heir=${fd#/proc/} heir=${heir%%/*}
    printf 'pid %s (%s), which inherited it from a process that has ended\n' "$heir" "$(command_of "$heir")"
}

# switching: prints who is switching the host. Fails when nobody is.
switching() { lock_holder || lock_heir; }

# may_be_a_switch: fails if the lock is held through a descriptor that can only read, as every user can. A switch opens the
# file for writing. One read shows both the mode and the lock, so nobody can exchange the descriptor in between. A login that
# can't see root's files can't tell.
may_be_a_switch() {
    [ -r /proc/1/fd ] || return 0
    find /proc/[0-9]*/fd -maxdepth 1 -lname "$lock" -perm -u=w -printf '%hinfo/%f\n' 2>/dev/null |
        xargs -r grep -lszE "flags:[[:space:]]+[0-7]*[12][[:space:]]mnt_id:.* FLOCK .* $(lock_file) " | grep -q .
}
