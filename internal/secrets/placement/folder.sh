# The folder of secrets, with what a deploy notes there until it has ended well:
#   .new           files that are not whole yet
#   .late          "NAME OWNER GROUP MODE" for those whose owner or group the host doesn't have yet; see nix/secrets.nix
#   .own           what gives those their owners
#   .maps          an empty file "NAME,MAP" for each map that has declared a secret; it counts only while the secret exists
#   .unproven      the secrets that a failed deploy has left, as `identify` prints them; each stays until its file is replaced
#   .old/placed    the files that we have placed, in the same way
#   .old/added     the new secrets without which one of their units was running
#   .old/text      what the secrets were before; below .outside, by their paths, those that are not in this folder
#   .old/system    the system that ran then
#   .old/units     "UNIT RUN" for each that uses a changed secret: its last start before the change, or - if it was down
#   .old/running   the RUN of each unit that ran at the change, or when the old secrets came back
#   .old/restarted "UNIT STATE RUN" for each that we have restarted since, with those that systemd stops with them
#   .old/failed    the units that had failed before the first of these restarts, and at each try since
#   .old/again     as .old/units, after the old secrets came back
#   .old/map-ID    exists for each map that has made such a change
#   .old/mixed     exists if a change has followed one that had not ended well, or a cut-off try of its own
#   .old/refill    exists if a rollback has made the last change; the next one finishes it
#   .watched-ID    what was .old, from the success of that deploy until the end of its watch
# Only root can change anything in it.
# uses: probe/secrets.sh
# input: secrets_folder
# optional: secrets_map - see probe/secrets.sh

# enter: goes to the folder, and makes it if $1 is make. It is in memory that is never swapped, where a host may
# have that. A mount in a session with mounts of its own would be seen by nobody else.
enter() {
    if [ "$1" = make ] && [ ! -e "$secrets_folder" ] && [ ! -L "$secrets_folder" ]; then
        mkdir -m 711 "$secrets_folder" || return
        if [ "$(readlink /proc/self/ns/mnt)" = "$(readlink /proc/1/ns/mnt)" ]; then
            mount -t ramfs -o mode=711,nosuid,nodev,noexec deploy-ssh "$secrets_folder" 2>/dev/null
        fi
    fi
    # shellcheck disable=SC3067 # every sh knows -O
    if [ ! -O "$secrets_folder" ] || [ "$(stat -c '%a %F' "$secrets_folder")" != '711 directory' ]; then
        echo "$secrets_folder is not the folder that deploy-ssh makes: $(stat -c '%U, mode %a, %F' "$secrets_folder"); remove it" >&2
        return 1
    fi
    cd "$secrets_folder" || return
}

# claim NAME: notes that our map declares a secret.
claim() { { [ -d ./.maps ] || mkdir -m 700 ./.maps; } && : >"./.maps/$1,${secrets_map:-}"; }

# note_running: notes which starts of units precede a change of the secrets.
note_running() { find /run/systemd/units -name 'invocation:*' -printf '%l\n' >./.old/running 2>/dev/null; }

# doubt_placed: lists the files that we have placed as unproven.
doubt_placed() { [ ! -e ./.old/placed ] || cat ./.old/placed >>./.unproven; }

# prune_unproven: leaves only the secrets that are still there in that list.
prune_unproven() {
    local left file
    [ -e ./.unproven ] || return 0
    left=$({
        stat -c %i ./*
        sed -n 's/^[^ ]* //p' ./.unproven | sort -u | while read -r file; do identify "$file"; done
    } 2>/dev/null | grep -xF -f ./.unproven)
    case $? in
    0) printf '%s\n' "$left" >./.unproven.new && mv ./.unproven.new ./.unproven ;;
    1) rm ./.unproven ;;
    *) false ;;
    esac
}
