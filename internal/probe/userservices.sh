# Judges the services of one user, each under the name ~USER/UNIT. A user who asks about their own passes an empty GID.
# uses: installer.sh journal.sh

# exec_as_user UID GID ARGUMENT...: becomes systemctl for that user's systemd.
exec_as_user() {
    local uid="$1" gid="$2"
    shift 2
    exec timeout -k 1 10 ${gid:+setpriv --reuid "$uid" --regid "$gid" --clear-groups --} \
        env -i PATH="$PATH" XDG_RUNTIME_DIR="/run/user/$uid" systemctl --user "$@" 2>/dev/null
}

# has_just_crashed is a script that says whether systemd has restarted $unit after a failure in the last 15 s. Only the journal tells
# that from a worker that ends after each job, so without one each restart counts.
has_just_crashed='[ -n "$(find "/run/user/$OWNER/systemd/units/invocation:$unit" -mmin -0.25)" ] &&
    case $(timeout 5 journalctl -q -o cat --since=-75s "_UID=$OWNER" "USER_UNIT=$unit") in *"Failed with result"* | "") ;; *) false ;; esac'

# user_services WHICH NOTE NAME UID GID: compares them with a note from before an activation, and prints
#   note      the lines for such a note: the name of each, with the id of its last start unless it fails
#   started   those that run after a new start. Each switch starts nixos-activation, which is left out
#   broken    those that fail after a new start, and that come from the store. Without a note there are none
#   crashing  those of them that may yet recover
#   others    the other failing ones, as facts
# It also asks about init.scope, so that a manager without any service, such as that of root, still gives an answer.
user_services() {
    exec_as_user "$4" "$5" --property=Id,ActiveState,Result,NRestarts,InvocationID,FragmentPath,SourcePath,TriggeredBy,PartOf,Slice,WantedBy show '*.service' init.scope |
        head -c 1000000 | WHICH=$1 NOTE=$2 NAME=$3 OWNER=$4 STORE=/nix/store CHECK=$has_just_crashed awk "$in_store$read_properties"'
        BEGIN { which = ENVIRON["WHICH"]; while ((getline lines < ENVIRON["NOTE"]) > 0) note = note "\n" lines "\n" }
        is["Id"] == "init.scope" || is["Id"] !~ /^[-A-Za-z0-9:_.@\\]+$/ || length(is["Id"]) > 255 || failures >= 50 { next }
        { unit = "~" ENVIRON["NAME"] "/" is["Id"]; run = unit " " is["InvocationID"] }
        is["Result"] == "success" && (is["NRestarts"] + 0 == 0 || system("exec 2>/dev/null; unit=\047" is["Id"] "\047; " ENVIRON["CHECK"])) {
            is_started = is["ActiveState"] ~ /^activ/ && !index(note, "\n" run "\n") && is["Id"] != "nixos-activation.service"
            if (which == "note" || which == "started" && is_started) print run
            next
        }
        {
            failures++
            is_new = note != "" && !index(note, "\n" unit "\n") && !index(note, "\n" run "\n") && is["TriggeredBy"] !~ /[.]timer/
            is_desktop = (is["PartOf"] " " is["Slice"] " " is["WantedBy"]) ~ /(session[^ ]*|tray)[.](target|slice)/
            is_broken = is_new && !is_desktop && (in_store(is["FragmentPath"]) || in_store(is["SourcePath"]))
        }
        which == "others" && !is_broken { print "user-failed", unit }
        which == "note" || is_broken && (which == "broken" || which == "crashing" && is["ActiveState"] != "failed") { print unit }
        END { if (which == "others" && note != "" && !NR) print "inside ~" ENVIRON["NAME"], "unread" }'
}

# start_again ~USER/UNIT IS_RETRY NAME UID GID: starts a service that an earlier deploy has broken, because an activation clears its
# failure and may leave it down. After an edit, that is only right if it is still wanted.
start_again() {
    [ "${1%/*}" = "~$3" ] && { [ "$2" = yes ] || [ -n "$(exec_as_user "$4" "$5" -P WantedBy,RequiredBy show -- "${1#*/}")" ]; } || return 0
    (exec_as_user "$4" "$5" reset-failed -- "${1#*/}")
    (exec_as_user "$4" "$5" start -- "${1#*/}") || :
}

# any_differs FOLDER FILE...: whether one of the files is not the one of that name in the folder. It starts no process.
# shellcheck disable=SC3013 # every sh knows -ef
any_differs() {
    local folder="$1" file
    shift
    for file; do [ ! -e "$file" ] || [ "$file" -ef "$folder/${file##*/}" ] || return 0; done
    return 1
}
