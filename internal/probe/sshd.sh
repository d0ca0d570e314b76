# Asks OpenSSH whether it could start again. A running sshd keeps its keys and settings in memory, so a login doesn't show that.
# global: sshd_fault sshd_keys - set by ask_sshd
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

# ask_sshd KEYS: sets $sshd_fault to the reason why the running sshd could not start again, or not with all of these host keys, and
# $sshd_keys to those that it loads. Both stay empty if nobody can tell. With socket activation, no sshd keeps running, and each
# login proves that one can start.
ask_sshd() {
    local needed="${1:-}" unit word output status
    sshd_fault='' sshd_keys='' sshd_command='' sshd_makes_keys=no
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
    output=$(exec timeout 10 "$@" -T 2>&1 </dev/null)
    status=$?
    [ $status != 124 ] || return 0
    check_host_keys "$needed" "$output"
    [ $status != 0 ] && [ -z "$sshd_fault" ] || return 0
    output=$(printf '%s\n' "$output" | tr -d '\r')
    if [ $sshd_makes_keys = yes ] && lacks_host_key "$output"; then return 0; fi
    sshd_fault=$(printf '%s\n' "$output" | grep -Ev '^(@|debug|$)|(Deprecated|Unsupported) option' | head -n 1)
    sshd_fault=${sshd_fault:-sshd -T fails without a message}
}

# check_host_keys KEYS OUTPUT: sets $sshd_keys, and $sshd_fault if one of KEYS exists but doesn't load. sshd starts as long as any key
# loads (see main in sshd.c), but clients may know only the lost one. Its complaints come before its settings.
check_host_keys() {
    local line file unloaded=' '
    while read -r line; do
        case $line in
        'Unable to load host key: '*)
            file=${line#*: }
            unloaded="$unloaded${file%[[:space:]]} " # sshd ends its messages with CR LF
            ;;
        *'Host key '*': Invalid key length'*)
            file=${line#*Host key }
            unloaded="$unloaded${file%%: *} "
            ;;
        [Hh]ost[Kk]ey\ *)
            file=${line#* }
            case $unloaded in *" $file "*) ;; *) sshd_keys="$sshd_keys $file" ;; esac
            ;;
        esac
    done <<END
$2
END
    for file in $1; do
        case $unloaded in *" $file "*) [ -e "$file" ] || continue ;; *) continue ;; esac
        sshd_fault=$(printf '%s\n' "$2" | tr -d '\r' | grep -Fw -- "$file" | head -n 1)
        return 0
    done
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
