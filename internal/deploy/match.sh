# Updates a deploy record that no activation replaces; see job.RecordUpdate.
# uses: probe/origin.sh
# input: kind toplevel - which record
# input: recorded - its time
# input: action update - add or replace, and the line

# update_record FILE: does nothing if another deploy has replaced the record since our probe.
update_record() {
    local record
    if [ ! -e "$1" ] && [ "$kind,$action" = rolled-back,replace ]; then
        (umask 022 && printf '%s\n' "$update" >"$1")
        return
    fi
    [ -f "$1" ] && IFS= read -r record <"$1" || return 0
    case $record in *"\"time\":\"$recorded\""*) ;; *) return 0 ;; esac
    if [ "$action" = add ]; then
        printf '%s\n' "$update" >>"$1"
    else
        (umask 077 && printf '%s\n' "$update" >"$1.new") && mv -f "$1.new" "$1"
    fi
}

[ "$kind" = secrets ] || find_record "$toplevel"
case $kind in
secrets) update_record /nix/var/deploy-ssh-secrets-origin ;;
deployed) update_record "$record_file" ;;
rolled-back) update_record "$record_file:back" ;;
esac
