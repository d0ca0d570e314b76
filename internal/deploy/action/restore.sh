# Restores $folder/$name as it was before the step, and forgets the step. A step that has changed nothing has
# kept nothing.
# uses: notes.sh place.sh remote/command/turn.sh
# input: folder name key - see place.sh

one_at_a_time || exit
old=$state/old/$key
if [ -d "$old" ]; then
    enter && replaceable || exit
    # The old file must not move to a folder that a user has put in this place. Root may make it anew, as a reboot does.
    if [ -e "$old/folder" ] && [ "$(cat "$old/folder")" != "$(identity .)" ] && ! guarded && ! (arrive "${cwd%/*}" && guarded); then
        echo "$folder is another folder than before the step" >&2
        exit 1
    fi
    if [ -e "$old/file" ] || [ -L "$old/file" ]; then
        (workshop && cp -a "$old/file" "$work" && swap) || exit
    else
        rm -f "./$name" && sync . || exit
    fi
    rm -rf "$old"
fi
note ''
