# Removes the old secrets that tidy.sh has kept for a watch. After a failure they become those of a failed deploy instead, unless
# another deploy has begun a change since.
# uses: folder.sh
# input: secrets_folder
# input: watch - the id of the deploy
# input: failed - 1 if the host has recorded a failure

end_watch() {
    if [ ! -d "$secrets_folder/.watched-$watch" ]; then
        [ "$failed" = 1 ] && [ ! -e "$secrets_folder/.old" ] || return 0
        echo 'a reboot or another deploy has removed them' >&2
        return 1
    fi
    enter there || return
    if [ "$failed" = 1 ] && [ ! -e ./.old ]; then
        mv -T "./.watched-$watch" ./.old
    else
        rm -rf "./.watched-$watch"
    fi
}

end_watch
