# One stage of an elevation: has $program run the text $next as $user. It runs as the caller of the
# program, in the login's environment, and $1 is its own text as shell.Argument writes it.
# Lines with $mark go to the deployer: see transcript.go. $supply is the state of its password:
# none, usable or spent; or agent, if there is none but PAM may accept the forwarded SSH agent.
set +aeuvx
unset line machine watcher inherited variable value
unset -f printf
if [ -n "$KSH_VERSION" ]; then
    # mksh would pass no descriptors on, and its printf is a program, whose arguments everybody sees.
    # shellcheck disable=SC3040 # only for mksh
    set -o posix
    printf() { print -r -- "$2"; }
fi
# The login's own PATH could lead a password to any program. Advice depends on English messages.
PATH=$path LANGUAGE=en
export PATH LANGUAGE

# Each program drops other parts of the login's environment. Root's scripts need its locale, and which store it would build in.
inherited=
LOGIN_NIX_REMOTE=${LOGIN_NIX_REMOTE:-${NIX_REMOTE:-daemon}}
for variable in LOGIN_NIX_REMOTE LANG LC_ALL LC_CTYPE LC_COLLATE LOCALE_ARCHIVE; do
    eval "value=\$$variable"
    # shellcheck disable=SC2154 # eval sets it
    case $value in '' | *[!A-Za-z0-9/._@+-]*) ;; *) inherited="${inherited}export $variable=$value; " ;; esac
done

# What the program's shell does first. With $waiting and $skip it drops a password that the program
# has not read, which would be its first command otherwise. The quotes keep an error that quotes
# the command from having a sign in it.
passed="${inherited}unset LANGUAGE; echo $mark' silent' >&2; echo $mark' passed'"
waiting="echo $mark' waiting'"
skip="while read -r line || exit; [ \"\$line\" != '$mark' ]; do :; done"

# unasked TEXT: becomes the program, which must ask for nothing.
unasked() {
    set -- /bin/sh -c "$1"
    [ "$user" = root ] || set -- -u "$user" "$@"
    [ "$program" != run0 ] || exec run0 --no-ask-password "$@"
    exec "$program" -n "$@"
}

needs_password() {
    (unasked :) </dev/null >/dev/null 2>&1
    [ $? = 1 ]
}

is_sudo_rs() {
    [ "$program" = sudo ] || return
    case $(sudo -V </dev/null 2>&1) in sudo-rs*) ;; *) false ;; esac
}

# asking TEXT: becomes the program, which may ask for a password. Descriptor 8 is the terminal.
asking() {
    if [ "$program" = su ]; then
        # su wants the terminal as its input. That of sudo-rs closes descriptor 3, but root can open the relay's pipe.
        exec su -s /bin/sh -c "[ -p /proc/self/fd/3 ] || exec 3</proc/$!/fd/7; exec <&3 3<&-; $1" "$user" 3<&0 <&8 8<&-
    fi
    set -- /bin/sh -c "$1"
    [ "$user" = root ] || set -- -u "$user" "$@"
    # With -k, sudo leaves no ticket that other processes of this user could use.
    [ "$program" != sudo ] || set -- -k -S "$@"
    exec "$program" "$@" 8<&-
}

# A program turns the echo off when it reads a password, and drops what was typed before.
await_question() {
    while modes=$(stty -a <&8); do
        case $modes in *[[:space:]]-echo[[:space:]]*) return ;; esac
        sleep 0.02
    done
    return 1
}

# relay PID: passes the password to the keyboard, descriptor 6, and all that follows a line with $mark to
# descriptor 7. If the input ends before, it kills the program: PAM would count the end as one more wrong password.
relay() {
    if [ "$program" != sudo ]; then
        { await_question && echo "$mark password"; } >&4 &
        watcher=$!
    fi
    exec <&3 >&7 4>&- 5>&- 8<&-
    while IFS= read -r line; do
        if [ "$line" = "$mark" ]; then
            [ -z "$watcher" ] || kill -KILL "$watcher" # under mksh, it has outlived a TERM
            echo "$mark"
            exec cat 6>&-
        fi
        printf '%s\n' "$line" >&6
    done
    kill -KILL "$1"
}

# Runs the program behind the relay. Descriptors 3, 4 and 5 are the session's streams. A pipeline would
# wait for the relay, too, so the relay gets its end of the pipe from /proc. A Mac takes a named pipe.
converse() {
    exec 2>/dev/null
    : | {
        if [ -d /proc/self ]; then
            exec 7>/proc/self/fd/0
            read -r pid _ </proc/self/stat
        else
            folder=$(mktemp -d 2>&5) && mkfifo "$folder/pipe" 2>&5 || exit
            # shellcheck disable=SC2094 # both ends; the first descriptor keeps the others from waiting
            exec 9<>"$folder/pipe" 7>"$folder/pipe" <"$folder/pipe" 9>&-
            rm -r "$folder"
            pid=$(exec /bin/sh -c 'echo "$PPID"')
        fi
        [ "$program" != sudo ] || exec 6>&7
        relay "$pid" &
        exec >&4 2>&5 3<&- 4>&- 5>&- 6>&- 7>&-
        asking "$waiting; $passed; $skip; $next"
    }
}

if [ "$2" = terminal ]; then
    exec 8<&0
    stty echo && converse
    exit
fi

read -r machine 2>/dev/null </etc/machine-id
echo "$mark greeted" >&2
echo "$mark begun $machine"
if [ "$program" = su ]; then
    : # it has no way to run without asking
elif [ "$supply" != none ] && is_sudo_rs; then
    # Older versions count -n as a wrong password.
    [ "$supply" != spent ] || exit 1
elif [ "$supply" = none ] || [ "$supply" = spent ] || ! needs_password; then
    unasked "$passed; $next"
fi
exec 3<&0 4>&1 5>&2
if [ "$program" = sudo ]; then
    echo "$mark listening"
    converse
else
    : | {
        exec 6<>/proc/self/fd/0
        SHELL=/bin/sh exec script -q -e -c "exec /bin/sh -c '$decode' sh '$1' terminal" /dev/null <&6 >&2
    }
fi
