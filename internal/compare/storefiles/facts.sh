# Prints the facts that package danger needs, as lines "NAME VALUE", and "end". It writes nothing. The variables are $user, $zfs, and
# the lines of $paths and $key_files.
set -f
say() { printf '%s %s\n' "$1" "$2"; }
each() { while IFS= read -r line; do [ -z "$line" ] || say "$1" "$line"; done; }
# exists PATH: its status is neither 0 nor 1 if a file system doesn't answer.
exists() { timeout -s KILL 3 test -e "$1"; }

# The processes above this one show who has let us in.
pid=$$ sshds='' steps=0
while [ "$pid" -gt 1 ] && [ $steps -lt 50 ] && IFS= read -r stat <"/proc/$pid/stat"; do
    case $stat in
    "$pid (sshd"*) sshds="$sshds $pid" ;;
    "$pid ("*tailscaled*")"*) [ -n "$sshds" ] || say server tailscaled ;;
    esac
    # shellcheck disable=SC2086 # the fields after the name
    set -- ${stat##*) }
    pid=$2 steps=$((steps + 1))
done
if [ -n "$sshds" ]; then
    say server sshd
    # shellcheck disable=SC2086 # one word for each process
    set -- $sshds
    pids="$1|${2:-$1}"
    timeout 5 journalctl -b -q -o cat "_PID=$1" "_PID=${2:-$1}" 2>/dev/null | grep '^Accepted ' | tail -n 1 | each accepted
    # Forwarded connections come later, so they have higher descriptors.
    # shellcheck disable=SC2046 # descriptor, local end, peer
    set -- $(timeout 10 ss -Htnp state established 2>/dev/null |
        sed -nE "s/^ *[0-9]+ +[0-9]+ +([^ ]+) +([^ ]+) .*pid=($pids),fd=([0-9]+).*/\\4 \\1 \\2/p" | sort -n | head -n 1 | sed 's/\[::ffff:\([0-9.]*\)\]/\1/g')
    if [ $# = 3 ]; then
        say connection "$2 $3"
        here=$(printf %s "${2%:*}" | tr -d '[]') peer=$(printf %s "${3%:*}" | tr -d '[]')
        ip -o route get "${peer%\%*}" from "${here%\%*}" 2>/dev/null | sed -n 's/.* dev \([^ ]*\).*/\1/p' | each via
        for device in $(ip -o address show to "${here%\%*}" 2>/dev/null | sed -n 's/^[0-9]*: \([^ @]*\).*/\1/p'); do
            say via "$device"
            ip -o -4 address show dev "$device" | sed -n '1s/.* inet \([0-9.]*\).*/\1/p' | each ipv4
        done
    fi
fi
ip link show 2>/dev/null | sed -n 's/^[0-9]*: \([^:@]*\).*/\1/p; s/^ *altname //p' | each interface

if account=$(timeout 10 getent passwd -- "$user"); then
    IFS=: read -r _ _ uid _ _ home _ <<END
$account
END
    ! cut -d: -f1 /etc/passwd | grep -qxF -- "$user" || say local-user yes
    timeout 10 id -Gn -- "$user" | tr ' ' '\n' | each group
    printf '%s\n' "$key_files" | while IFS= read -r pattern; do
        file=$pattern
        while :; do
            case $file in
            *%h*) file=${file%%\%h*}$home${file#*%h} ;;
            *%u*) file=${file%%\%u*}$user${file#*%u} ;;
            *%U*) file=${file%%\%U*}$uid${file#*%U} ;;
            *) break ;;
            esac
            [ ${#file} -lt 4096 ] || continue 2
        done
        case $file in '' | *%*) continue ;; /*) ;; *) file=$home/$file ;; esac
        # The user decides where this leads, so only public keys are passed on. A file that is there but can't be read stays unknown.
        keys=
        exists "$file"
        case $? in
        0) keys=$(timeout -s KILL 3 head -c 1000000 "$file" 2>/dev/null) || continue ;;
        1) ;;
        *) continue ;;
        esac
        say key-file "$pattern"
        printf '%s\n' "$keys" | grep -v '^ *#' | grep -oE '(ssh|ecdsa|sk)-[^ ]+ AAAA[A-Za-z0-9+/=]+' | each key
    done
fi

[ -z "$paths" ] || {
    printf '%s\n' "$paths" | while IFS= read -r path; do
        exists "$path"
        case $? in
        0) uuid=$([ ! -b "$path" ] || timeout 10 lsblk -ndo UUID "$path" 2>/dev/null) ;;
        1) continue ;;
        *) uuid=unknown ;;
        esac
        say path "$(printf '%s\t%s' "$path" "${uuid:-$(readlink -f "$path")}")"
    done
    timeout 10 lsblk -rno KNAME,PKNAME,FSTYPE 2>/dev/null | each block
}
cut -d' ' -f2 /proc/self/mounts | each mounted
[ "$zfs" != 1 ] || timeout 20 zfs list -H -t filesystem -o name,mountpoint 2>/dev/null | each dataset
echo end
