# Prints the facts about our login that package danger needs. It writes nothing.
# uses: probe/sshd.sh
# uses: probe/ports.sh say.sh connection.sh
# input: user - the login user
# input: key_files host_keys - the patterns of sshd's AuthorizedKeysFile, and the paths of host keys, one a line
# input: ports - 1 to list the sockets that listen
# input: volatile - paths that may be on a tmpfs, one a line

# is_volatile PATH: succeeds if it is on a tmpfs, and is or has a file there that isn't empty.
is_volatile() {
    [ "$(timeout -s KILL 3 stat -f -c %T -- "$1" 2>/dev/null)" = tmpfs ] &&
        timeout -s KILL 5 find -H "$1" -xdev -type f -size +0 2>/dev/null | grep -q .
}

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
    ask_sshd
    [ -z "$sshd_fault" ] || say sshd-fault "$sshd_fault"
    # shellcheck disable=SC2086 # one word for each process
    set -- $sshds
    timeout 5 journalctl -b -q -o cat "_PID=$1" "_PID=${2:-$1}" 2>/dev/null | grep '^Accepted ' | tail -n 1 | each accepted
    say_connection "$1|${2:-$1}"
fi
say_interfaces
[ "$ports" = 0 ] || say_listeners

if account=$(timeout 10 getent passwd -- "$user"); then
    IFS=: read -r _ _ uid _ _ home _ <<END
$account
END
    ! cut -d: -f1 /etc/passwd | grep -qxF -- "$user" || say local-user yes
    ! timeout 10 getent shadow -- "$user" 2>/dev/null | grep -q '^[^:]*:!' || say locked yes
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
        [ -z "$keys" ] || ! is_volatile "$file" || say volatile "$pattern"
        say key-file "$pattern"
        printf '%s\n' "$keys" | grep -v '^ *#' | grep -oE '(ssh|ecdsa|sk)-[^ ]+ AAAA[A-Za-z0-9+/=]+' | each key
    done
fi

lines "$volatile" | while IFS= read -r file; do
    ! is_volatile "$file" || say volatile "$file"
done
lines "$host_keys" | while IFS= read -r file; do
    if is_missing "$file"; then
        say host-key "$file"
    else
        timeout -s KILL 3 ssh-keygen -y -P '' -f "$file" </dev/null 2>/dev/null | cut -d' ' -f1,2 | each_of host-key "$file"
    fi
done
