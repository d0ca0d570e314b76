# What stands at $path. A file that can't be seen is not one that isn't there. Digests of huge files would take
# too long.
# uses: say.sh util/standin/files.sh
# optional: path salt - from the environment
# input: largest - the size of the largest file to make a digest of

if failed=$(stat -L -c %s -- "$path" 2>&1 >/dev/null); then
    say exists yes
    if [ -f "$path" ]; then
        say type file
    elif [ -d "$path" ]; then
        say type directory
    else
        say type other
    fi
    stat -L --printf 'size %s\0mode %04a\0owner %U\0group %G\0uid %u\0gid %g\0' -- "$path" || exit
    # With the digest of a secret, anybody could try passwords until one fits. A salt prevents that.
    case $salt$(readlink -f -- "$path") in
    /run/deploy-ssh-secrets/*) ;;
    *)
        if [ -f "$path" ] && [ "$(stat -L -c %s -- "$path")" -le "$largest" ]; then
            digest=$({ printf %s "$salt" && cat <"$path"; } | sha256sum) || exit
            say sha256 "${digest%% *}"
        fi
        ;;
    esac
else
    case $failed in
    *': No such file or directory' | *': Not a directory') say exists no ;;
    *' (os error 2)' | *' (os error 20)') say exists no ;; # the same from uutils
    *)
        printf '%s\n' "$failed" >&2
        exit 1
        ;;
    esac
fi
if [ -L "$path" ]; then
    printf 'target ' && readlink -n -- "$path" && printf '\0'
fi
