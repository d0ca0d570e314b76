# Looks at the services of lingering users. A switch restarts those that have changed, and notices only a start that fails.
# uses: notes.sh systems.sh userservices.sh
# global: present_users_note - set by find_users_note

# each_lingering COMMAND...: calls the command with NAME UID GID of each such user whose own systemd runs. It looks up each user
# separately, so that a slow directory service hides only its own users.
each_lingering() {
    local file user uid gid
    for file in /var/lib/systemd/linger/*; do
        [ -e "$file" ] || continue
        IFS=: read -r user _ uid gid _ <<END
$(exec timeout 10 getent passwd -- "${file##*/}")
END
        [ ! -L "/run/systemd/units/invocation:user@$uid.service" ] || "$@" "$user" "$uid" "$gid" </dev/null
    done
}

# find_users_note: sets $present_users_note to the note that counts, or else fails. One counts until its activation or reboot has ended well.
find_users_note() {
    present_users_note=/dev/null
    if [ -e "$baseline_note" ] && [ -s "$users_note" ]; then
        present_users_note=$users_note
    else
        unseen_boot && present_users_note=$reboot_note
    fi
}

# ask_users WHICH: is user_services for each of them. Without a note, only the question for "others" costs a process.
ask_users() {
    if find_users_note || [ "$1" = others ]; then each_lingering user_services "$1" "$present_users_note"; fi
}
