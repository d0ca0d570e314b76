# Moves a service's data.
# input: from to services
# global: source target - from and to, without links
# global: reporter - the process of report_progress

# private_target: prints where systemd will keep the new folder, if the service gets it as a DynamicUser.
private_target() {
    local unit folder
    for unit in $services; do
        case $(unit_words DynamicUser "$DEPLOY_SYSTEM" "$unit") in true | yes | on | 1) ;; *) continue ;; esac
        for folder in $(unit_words StateDirectory "$DEPLOY_SYSTEM" "$unit"); do
            case $to/ in "/var/lib/$folder"/*)
                # systemd itself moves a public folder there.
                [ -e "/var/lib/$folder" ] || printf %s "/var/lib/private/${to#/var/lib/}"
                return 0
                ;;
            esac
        done
    done
}

find_folders() {
    local private
    check_links "$from"
    check_links "$to"
    private=$(private_target)
    # shellcheck disable=SC2174 # its parent exists
    [ -z "$private" ] || mkdir -p -m 700 /var/lib/private
    source=$(resolve "$from")
    target=$(resolve "${private:-$to}")
    case $target/ in "$source"/*) fail "$to is inside $from, so it can't take a copy of it." ;; esac
}

# listing FOLDER: prints a digest of the names, sizes, times and owners of its files. A link may have another size in the copy.
listing() {
    find "$1" -mindepth 1 \( -name lost+found -o -name '.deploy-ssh-*' \) -prune -o -type d -printf '%P %m %U %G\0' \
        -o -type l -printf '%P %U %G %T@\0' -o -printf '%P %y %m %U %G %s %T@\0' | sort -z | sha256sum
}

# is_copied: a killed deploy has finished the copy, and neither folder has changed since.
is_copied() { is_own_copy "$target" && [ "$(listing "$source")" = "$(listing "$target")" ]; }

check_target() {
    check_mounted "$to"
    check_mounted "$target"
    [ -d "$target" ] || [ ! -e "$target" ] || fail "$to is a file, and not a folder."
    if has_files "$target" && ! is_own_copy "$target"; then
        fail "$to has other files. Move them away, and try again. If the service already runs on them, remove moveData from the node."
    fi
    check_source "$source" "$target"
    check_no_writer "$target" "If that is the service, remove moveData from the node."
    is_copied || check_room "$source" "$target"
}

# leave_out_stale_settings: a renamed service has another folder in /run. A file of settings that names the old one would break it.
# shellcheck disable=SC2086 # a list of units
leave_out_stale_settings() {
    local folder file
    for folder in $(unit_words RuntimeDirectory "$running" $services); do
        ! grep -RqsE "^RuntimeDirectory=(.*[ \"])?$folder([ \"]|\$)" "$DEPLOY_SYSTEM/etc/systemd/system/" || continue
        for file in "$work/data"/*.conf; do
            if [ -n "$(find "$file" -type f -size -9 2>/dev/null)" ] && grep -qF "/run/$folder/" "$file"; then
                rm "$file"
                say "leaving out ${file##*/}, because it names /run/$folder, which the new system doesn't have"
            fi
        done
    done
}

# report_progress STEP COPY SIZE: says how far the copy has got, every ten seconds, for as long as the process STEP runs.
report_progress() {
    while sleep 10 && kill -0 "$1" 2>/dev/null; do
        say "copied $(($(size_of "$2") / 1024)) of $(($3 / 1024)) MB"
    done
}

# stop_helpers: ends report_progress. timeout passes the signal on to its children.
stop_helpers() {
    [ -z "${reporter:-}" ] || kill "$reporter" 2>/dev/null || :
    reporter=
}

# copy_files: the service is down meanwhile, so the two looks at its folder run beside other work.
copy_files() {
    local syncer advice="Add what writes there to the list in \`service\`, and try again."
    check_no_writer "$source" "$advice"
    say "copying $source to $target"
    make_work_folder
    timeout 12h sh -e "$state/program" report_progress $$ "$work/data" "${source_size:-0}" &
    reporter=$!
    cp -a --preserve=xattr -T "$source" "$work/data"
    sync -f "$work" &
    syncer=$!
    [ "$(cat "$state/listing")" = "$(listing "$source")" ] || fail "$from has changed during the copy. $advice"
    leave_out_stale_settings
    if [ "$from" = "$source" ]; then relink_copy "$source"; else relink_copy "$from" "$source"; fi
    wait $syncer
    stop_helpers
}

# describe_move: prints the lines of the receipt. Units that the switch doesn't change can't tell the two systems apart.
describe_move() {
    printf '%s\n' "from $from" "to $to" "source $source" "target $target" "source-$(identify_folder "$source")" "services $services"
    [ "$(identify_units "$running")" = "$(identify_units "$DEPLOY_SYSTEM")" ] || identify_units "$running"
    ! new_system_names "$to" || echo named
}

move_service_data() {
    local unit lister
    begin_step
    find_folders
    if ! move_is_due "$target"; then
        do_nothing "nothing to do, because the service no longer has its data in $from"
        return
    fi
    for unit in $services; do
        [ "$(unit_property "$unit" LoadState)" = loaded ] || fail "the host has no $unit. In \`service\`, give the name that the running system has."
    done
    begin_work "$target"
    check_target
    # shellcheck disable=SC2086 # a list of units
    stop_services $services

    # The service could change anything until it had stopped.
    find_folders
    listing "$source" >"$state/listing" &
    lister=$!
    check_target
    wait $lister
    if is_copied; then
        reuse_copy "$target" "$(describe_move)"
        say "$target already has a complete copy"
        return
    fi
    copy_files
    put_in_place "$target" "$(describe_move)"
    say "the old files stay in $source"
}
