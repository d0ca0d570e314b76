# Makes $folder/$name the file with the $size bytes on descriptor 3, whose digest is $digest, or removes it if
# $digest is "none". It does nothing if the file is as wanted, unless $force is set.
# uses: notes.sh place.sh util/standin/timeout.sh util/standin/files.sh
# input: folder name key - see place.sh
# input: size digest owner group mode force
# input: limit - the seconds that reading or writing the file may take
# input: line - what the host notes about the step; see notes.sh

enter && replaceable || exit
if [ "$digest" = none ]; then
    [ -e "./$name" ] || [ -L "./$name" ] || exit 0
elif [ -z "$force" ] && [ "$(digest "$limit")" = "$digest" ]; then
    # The owner and the group are names or numbers.
    case $(stat -c ',%U,%u,:,%G,%g,:%a' "./$name") in *",$owner,"*:*",$group,"*":$mode") exit 0 ;; esac
fi
begin_step "$line" || exit

# tried: whether $name is what an earlier try has put here. No digest is an argument, which every user could see: the
# content can have a password in it.
tried() {
    local found put
    found=$(digest "$limit")
    while IFS= read -r put; do [ "$put" != "$found" ] || return 0; done <"$old/put"
    return 1
}

# Keep the old file, unless it is what an earlier try has put here: then the old one is kept already.
old=$state/old/$key
if [ ! -d "$old" ] || ! tried; then
    rm -rf "$old" "$old.new" && mkdir -p "$old.new" || exit
    if [ -e "./$name" ] || [ -L "./$name" ]; then
        if ! timeout "$limit" cp -a "./$name" "$old.new/file"; then
            rm -rf "$old.new" # its owner can make it as large as the disk
            echo "could not keep the old $folder/$name" >&2
            exit 1
        fi
        # In a folder, cp can be led to other files, which an undo would hand out.
        if [ ! -f "$old.new/file" ] && [ ! -L "$old.new/file" ]; then
            rm -rf "$old.new"
            exchanged "$folder/$name"
            exit 1
        fi
        [ -L "$old.new/file" ] || sync "$old.new/file" || exit
    fi
    touch . 2>/dev/null # an overlay copies the folder at its first change, and so gives it another identity
    identity . >"$old.new/folder" && : >"$old.new/put" && sync "$old.new/folder" "$old.new" && mv "$old.new" "$old" && sync "$state/old" || exit
fi
echo "$digest" >>"$old/put" && sync "$old/put" || exit

if [ "$digest" = none ]; then
    rm -f "./$name" && sync .
    exit
fi
workshop || exit
[ "$size" -eq 0 ] || timeout "$limit" head -c "$size" <&3 >"$work" || exit
if [ "$(sha256sum <"$work")" != "$digest  -" ]; then
    echo "only $(stat -c %s "$work") of $size bytes have arrived, or others than were announced" >&2
    exit 1
fi
chown "$owner:$group" "$work" && chmod "$mode" "$work" && swap
