# Asks OpenSSH whether it could start again. A running sshd keeps its keys and settings in memory, so a login doesn't show that.
# global: sshd_fault - set by ask_sshd
# global: sshd_command sshd_makes_keys - set by read_sshd_unit

# is_served_by_sshd: whether an sshd has started this script, and not Tailscale SSH, for example.
is_served_by_sshd() {
    local process ancestor=$$
    while [ "$ancestor" -gt 1 ] && read -r process 2>/dev/null <"/proc/$ancestor/stat"; do
        case $process in "$ancestor (sshd"*) return 0 ;; esac
        process=${process##*) ? }
        ancestor=${process%% *}
    done
    return 1
}

# read_sshd_unit UNIT: finds the command of its next start in its files, because asking systemd would slow every deploy.
read_sshd_unit() {
    local file line
    for file in "/usr/lib/systemd/system/$1" "/etc/systemd/system/$1" "/etc/systemd/system/$1.d"/*.conf; do
        [ ! -r "$file" ] || while read -r line; do
            case $line in
            ExecStart=*) sshd_command=${line#*=} ;;
            ExecStartPre=*' -t') ;;
            ExecStartPre=* | Wants=*keygen* | Requires=*keygen*) sshd_makes_keys=yes ;;
            esac
        done <"$file"
    done
}

# ask_sshd: sets $sshd_fault to the reason why the running sshd could not start again. It stays empty if nobody can tell. With
# socket activation, no sshd keeps running, and each login proves that one can start.
ask_sshd() {
    local unit word output
    sshd_fault='' sshd_command='' sshd_makes_keys=no
    for unit in sshd.service ssh.service; do
        [ ! -L "/run/systemd/units/invocation:$unit" ] || read_sshd_unit $unit
    done
    case $sshd_command in *[\"\'%]*) return 0 ;; /*/sshd | /*/sshd\ *) ;; *) return 0 ;; esac
    set --
    for word in $sshd_command; do
        case $word in \$*) ;; *) set -- "$@" "$word" ;; esac
    done
    # Only root can read the host keys.
    case $1 in */sshd) [ -w /run ] || return 0 ;; *) return 0 ;; esac
    output=$(exec timeout 10 "$@" -t 2>&1 </dev/null)
    case $? in 0 | 124) return 0 ;; esac
    output=$(printf '%s\n' "$output" | tr -d '\r')
    if [ $sshd_makes_keys = yes ] && lacks_host_key "$output"; then return 0; fi
    sshd_fault=$(printf '%s\n' "$output" | grep -Ev '^(@|debug|$)|(Deprecated|Unsupported) option' | head -n 1)
    sshd_fault=${sshd_fault:-sshd -t fails without a message}
}

# lacks_host_key OUTPUT: whether sshd has failed for want of a host key, and a key is missing that its start would make. It names no
# missing key unless its settings do.
lacks_host_key() {
    local file files
    case $1 in *'no hostkeys available'*) ;; *) return 1 ;; esac
    files=$(printf '%s\n' "$1" | sed -n 's/^Unable to load host key: //p')
    for file in $files; do [ -s "$file" ] || return 0; done
    [ -z "$files" ]
}
