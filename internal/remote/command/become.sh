# Starts an operator's command on a host.
# uses: util/standin/timeout.sh util/standin/accounts.sh
# optional: DEPLOY_NODE DEPLOY_HOST DEPLOY_SYSTEM DEPLOY_OLD_SYSTEM - see steps.Variables

# become LIMIT USER PROGRAMS COMMAND ARG...: becomes a command of the operator's, as USER, with what this
# user has in the environment on NixOS. An empty USER is the present one, and only root can name another. It ends the command and
# its process group after LIMIT seconds; the status is then 124 (125 with uutils 0.0.30), or 137 for a deaf one.
# PROGRAMS are folders, each with a colon behind it.
# It ends the shell that calls it, so call it in a subshell.
# shellcheck disable=SC2016,SC2317 # Perl and the inner shell expand it; others may call it by its name
become() {
    local present limit user programs entry uid gid changer
    present=$(id -u)
    limit=$1 user=${2:-$present} programs=$3
    shift 3
    entry=$(getent passwd -- "$user") || {
        echo "the host has no user $user" >&2
        exit 126
    }
    IFS=: read -r USER _ uid gid _ HOME SHELL <<END
$entry
END
    cd / || exit 126
    if [ "$uid" = "$present" ]; then
        cd "$HOME" 2>/dev/null || :
    elif [ "$present" != 0 ]; then
        echo "without root, no command can run as $USER; log in as $USER, or set elevate for the node" >&2
        exit 126
    else
        unset TMPDIR XDG_STATE_HOME
        # The user enters the home: it may be a link to a folder that only root can reach.
        set -- /bin/sh -c 'cd "$HOME" 2>/dev/null; exec "$@"' sh "$@"
        # Root looks for programs before the PATH has folders of the user's.
        if changer=$(command -v setpriv); then
            set -- "$changer" --reuid "$uid" --regid "$gid" --init-groups -- "$@"
        else
            # A Mac takes 16 groups at most.
            set -- "$(command -v perl || echo /usr/bin/perl)" -MPOSIX -e '($uid, $gid, $_) = splice @ARGV, 0, 3; @groups = split; %own = map { $_ => 1 } $gid, @groups;
splice @groups, 16 if @groups > 16; $) = "$gid @groups"; POSIX::setgid($gid) && POSIX::setuid($uid);
@groups && !grep(!$own{$_}, split " ", $)) && $< == $uid && $> == $uid && $( == $gid or warn("becoming the user $uid: $!\n"), exit 126; exec @ARGV' -- "$uid" "$gid" "$(id -G "$USER")" "$@"
        fi
    fi
    LOGNAME=$USER
    PATH=$programs/run/wrappers/bin:$HOME/.nix-profile/bin:/etc/profiles/per-user/$USER/bin:$PATH
    export USER LOGNAME HOME SHELL PATH DEPLOY_NODE DEPLOY_HOST DEPLOY_SYSTEM DEPLOY_OLD_SYSTEM
    if [ -d "/run/user/$uid" ]; then
        XDG_RUNTIME_DIR=/run/user/$uid
        export XDG_RUNTIME_DIR
    fi
    umask 022
    exec_timeout -k 4 "$limit" "$@"
}
