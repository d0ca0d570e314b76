# become LIMIT USER PROGRAMS COMMAND ARG...: becomes a command of the operator's, as USER, with what this
# user has in the environment on NixOS. It ends the command and its children after LIMIT seconds; the
# status is then 124, or 137 for a deaf one. PROGRAMS are folders, each with a colon behind it. It ends the
# shell that calls it, so call it in a subshell.
# shellcheck disable=SC2317 # others may call it by its name
become() {
    limit=$1 user=$2 programs=$3
    shift 3
    entry=$(getent passwd -- "$user") || {
        echo "the host has no user $user" >&2
        exit 126
    }
    IFS=: read -r USER _ uid gid _ HOME SHELL <<END
$entry
END
    cd / || exit 126
    if [ "$uid" = "$(id -u)" ]; then
        cd "$HOME" 2>/dev/null || :
    else
        unset TMPDIR
        # Root looks for programs before the PATH has folders of the user's. The user enters the home: it may be a link
        # to a folder that only root can reach.
        # shellcheck disable=SC2016 # the inner shell expands it
        set -- "$(command -v setpriv)" --reuid "$uid" --regid "$gid" --init-groups -- /bin/sh -c 'cd "$HOME" 2>/dev/null; exec "$@"' sh "$@"
    fi
    set -- "$(command -v timeout)" -k 4 "$limit" "$@"
    LOGNAME=$USER
    PATH=$programs/run/wrappers/bin:$HOME/.nix-profile/bin:/etc/profiles/per-user/$USER/bin:$PATH
    export USER LOGNAME HOME SHELL PATH DEPLOY_NODE DEPLOY_HOST DEPLOY_SYSTEM DEPLOY_OLD_SYSTEM
    if [ -d "/run/user/$uid" ]; then
        XDG_RUNTIME_DIR=/run/user/$uid
        export XDG_RUNTIME_DIR
    fi
    umask 022
    exec "$@"
}
