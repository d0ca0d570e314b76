# Restores $folder/$name as it was before the step, and forgets the step. A step that has changed nothing has
# kept nothing.
one_at_a_time || exit
old=$state/old/$key
if [ -d "$old" ]; then
    enter && replaceable || exit
    # The old file must not move to a folder with other rights. A reboot can make the same one anew.
    if [ -e "$old/folder" ] && read -r inode rights <"$old/folder"; then
        case $(identity) in
        "$inode "* | *" $rights") ;;
        *) guarded || { echo "$folder is another folder than before the step" >&2; exit 1; } ;;
        esac
    fi
    if [ -e "$old/file" ] || [ -L "$old/file" ]; then
        (workshop && cp -a --reflink=auto "$old/file" "$work" && swap) || exit
    else
        rm -f "./$name" && sync . || exit
    fi
    rm -rf "$old"
fi
note ''
