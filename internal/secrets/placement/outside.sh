# Replaces secrets that have a path of their own, outside our folder.
# uses: probe/secrets.sh
# input: secrets_folder

# put_outside FILE PATH [COMMAND...]: replaces PATH at once by a copy of FILE with its owner, mode and time. The command gets the
# copy's name before that. The folder can be a user's, who could swap any name in it, so the copy is made in a folder of root's own.
# That keeps a link to the replaced file until `release`, so that nobody who watches the file sees it deleted.
put_outside() (
    source=$1 target=$2
    shift 2
    (umask 022 && mkdir -p "${target%/*}/") && stage=$(mktemp -d "${target%/*}/.deploy-ssh.XXXXXX") || exit
    trap 'rmdir "$stage" 2>/dev/null' EXIT
    cd -P "$stage" || exit
    case $(stat -c %u,%a .) in "$(id -u)",*700) ;; *) echo "others can write to $stage" >&2 && exit 1 ;; esac
    cp --preserve=ownership,mode,timestamps "$source" ./new && sync ./new && { [ $# = 0 ] || "$@" ./new; } &&
        { ln -PT "$target" ./old 2>/dev/null || :; } && mv -fT ./new "$target" && exit
    rm -f ./new ./old
    exit 1
)

# placed_outside: prints the paths outside our folder that we have written.
placed_outside() { sed -n 's/^[^ ]* //p' "$secrets_folder/.old/placed" 2>/dev/null; }

# release SECRETS: removes the links of put_outside, beside those paths and beside the wanted secrets.
release() {
    local file
    { placed_outside; printf '%s\n' "$1" | cut -d ' ' -f 7; } | while read -r file; do
        [ -z "$file" ] || ! is_outside "$file" || rm -rf "${file%/*}"/.deploy-ssh.??????
    done
}
