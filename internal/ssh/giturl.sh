# Gets the arguments of git's ssh, which end in the destination and the command, and fails unless both are plain. An
# untrusted flake has chosen them. ssh pastes the user and the host into the shell commands of the operator's ssh_config, and
# git's quotes around the path don't hold in every login shell, such as fish.
LC_ALL=C
refuse() {
    echo "deploy-ssh fetches nothing for an untrusted flake from an ssh URL with special characters in its $1" >&2
    exit 1
}
shift $(($# - 2)) || exit
case @$1 in *[!A-Za-z0-9_.:@-]* | *@[.-]*) refuse 'user or host' ;; esac
case $2 in "git-upload-pack '"*"'") ;; *) refuse command ;; esac
path=${2#"git-upload-pack '"}
case ${path%"'"} in -* | *[!A-Za-z0-9_./~+@%\ -]*) refuse path ;; esac
