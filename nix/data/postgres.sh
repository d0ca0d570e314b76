# Upgrades PostgreSQL's data with pg_upgrade, which copies it. The old cluster stays as it is.
# input: from to - the major versions
# input: package - the new PostgreSQL; empty for that of the new system
# global: old new - the clusters' folders
# global: bin - the folder of the new programs

# The servers that pg_upgrade starts leave our process group. One that outlived us would keep the old cluster locked.
scope=deploy-ssh-postgres-upgrade.scope

as_postgres() { setpriv --reuid postgres --regid postgres --init-groups -- "$@"; }

# stop_helpers: takes the place of the function in ending.sh. systemd may remove an empty scope at any moment, and then can't stop it.
stop_helpers() { systemctl stop "$scope" 2>/dev/null || ! systemctl is-active --quiet "$scope"; }

# server_of SYSTEM: prints the program that its service runs.
server_of() { unit_text "$1" postgresql.service | sed -n 's/^ExecStart=\([^ ][^ ]*\).*/\1/p' | tail -n 1; }

major_version() { "$1" --version | sed 's/^[^0-9]*\([0-9]*\).*/\1/'; }

# version_of SYSTEM: prints its major version. If a script starts the server, the name of the data folder has to tell.
version_of() {
    case $(server_of "$1") in
    */postgres) major_version "$(server_of "$1")" ;;
    *) basename "$(cluster_of "$1")" ;;
    esac
}

# is_upgraded: a killed deploy has finished the upgrade, and no server has opened either cluster since.
# shellcheck disable=SC3013 # every sh knows -nt
is_upgraded() {
    local cluster
    [ -e "$block" ] && is_own_copy "$new" && [ -e "$new/PG_VERSION" ] || return
    ! is_running postgresql.service || return
    for cluster in "$old" "$new"; do
        [ ! "$cluster/global/pg_control" -nt "$receipt" ] || return
    done
}

# ask QUERY: asks the old server.
ask() {
    as_postgres "$bin/psql" -XAt --port="$(sed -n 4p "$old/postmaster.pid")" --host="$(sed -n 5p "$old/postmaster.pid")" --command="$1"
}

# start_old_server: after a killed deploy it is stopped, and maybe not cleanly, which pg_upgrade refuses.
start_old_server() {
    local tries=60
    ! is_running postgresql.service || return 0
    rm -f "$block"
    systemctl reset-failed postgresql.service 2>/dev/null || :
    systemctl start postgresql.service
    until ask 'select' >/dev/null 2>&1 || [ $((tries -= 1)) = 0 ]; do sleep 1; done
}

# initdb_options: pg_upgrade needs these to be the same in both clusters. Since version 18, initdb turns checksums on.
initdb_options() {
    local without=
    [ "$to" -lt 18 ] || without=--no-data-checksums
    ask "select format('--encoding=%s --lc-collate=%s --lc-ctype=%s --wal-segsize=%s %s',
        pg_encoding_to_char(encoding), datcollate, datctype,
        pg_size_bytes(current_setting('wal_segment_size')) / 1048576,
        case current_setting('data_checksums') when 'on' then '--data-checksums' else '$without' end)
        from pg_database where datname = 'template0'"
}

# new_settings: prints those of the new system without which extensions, replication slots or many tables can't be restored.
new_settings() {
    local file
    for file in $(unit_and_files "$DEPLOY_SYSTEM" postgresql.service | grep -o '/nix/store/[[:alnum:]+._/-]*postgresql\.conf' | sort -u); do
        sed -nE '/^(shared_preload_libraries|wal_level|max_wal_senders|max_replication_slots|max_locks_per_transaction) *=/p' "$file"
    done
}

make_new_cluster() {
    local options
    options=$(initdb_options)
    # The server goes by its folder's mode too. Backups such as pgBackRest's read the files as members of its group.
    [ -z "$(find "$old/" -maxdepth 0 -perm -g=rx)" ] || options="$options --allow-group-access"
    make_work_folder
    chown -h postgres: "$work"
    cd "$work" || exit # for the socket and the reports of pg_upgrade
    # shellcheck disable=SC2086 # a list of options
    as_postgres "$bin/initdb" --pgdata="$work/data" $options >"$state/output" 2>&1 || fail "$(cat "$state/output")"
    new_settings | as_postgres tee -a "$work/data/postgresql.conf" >/dev/null
}

# reports: prints what the errors of pg_upgrade refer to, since a failure removes the work folder. To find out whether the old
# server runs, pg_upgrade tries to start it, so the error about its lock file means nothing.
reports() {
    as_postgres find "$work" -name '*.txt' -exec head -n 20 {} +
    as_postgres find "$work" -name 'pg_upgrade_*.log' -exec grep -hE 'ERROR:|FATAL:' {} + | grep -v 'lock file' | tail -n 5
}

# run_pg_upgrade OPTION...: a certificate may be a credential of the service, which is gone while that is stopped.
run_pg_upgrade() {
    systemd-run --quiet --scope --collect --unit="$scope" -- setpriv --reuid postgres --regid postgres --init-groups -- \
        "$bin/pg_upgrade" --old-bindir="$(dirname "$(server_of "$running")")" --new-bindir="$bin" \
        --old-datadir="$old" --new-datadir="$work/data" --old-options="-c ssl=off" "$@" >"$state/output" 2>&1 && return
    fail "$(grep -v ' ok$' "$state/output" && reports)"
}

# check_new_folder: only an earlier cluster may be moved out of the way.
check_new_folder() {
    local advice="version $to needs a folder of its own, neither inside $old nor around it. Set services.postgresql.dataDir."
    case $new/ in "$(resolve "$old")"/*) fail "$advice" ;; esac
    case $(resolve "$old")/ in "$new"/*) fail "$advice" ;; esac
    if has_files "$new" && [ ! -e "$new/PG_VERSION" ]; then fail "$new has other files. Move them away, and try again."; fi
}

# describe_upgrade: prints the lines of the receipt, with what pg_upgrade leaves in the old cluster.
describe_upgrade() {
    printf '%s\n' "from $old" "to $new" "source $old" "target $new" "source-$(identify_folder "$old/")" 'services postgresql.service' named "postgres $to"
    ! grep -qs '^[[:space:]]*[^#[:space:]]' "$old/postgresql.auto.conf" || printf 'leftover settings %s\n' "$old/postgresql.auto.conf"
    find "$old/" -maxdepth 1 \( -name '*.crt' -o -name '*.key' -o -name '*.pem' -o -name '*.crl' \) -printf 'leftover certificate %p\n' | sort
    if [ -L "$old/pg_wal" ] || is_pinned "$old/pg_wal"; then printf 'leftover wal %s\n' "$(readlink -f "$old/pg_wal")"; fi
}

upgrade_cluster() {
    bin=$package/bin
    [ -n "$package" ] || bin=$(dirname "$(server_of "$DEPLOY_SYSTEM")")
    begin_step
    if [ "$(version_of "$DEPLOY_SYSTEM")" != "$to" ]; then
        do_nothing "nothing to do, because the new system doesn't run PostgreSQL $to; services.postgresql.package chooses the version"
        return
    fi
    if [ -e "$bin/postgres" ] && [ "$(major_version "$bin/postgres")" != "$to" ]; then fail "\`package\` is not PostgreSQL $to."; fi
    old=$(cluster_of "$running")
    new=$(cluster_of "$DEPLOY_SYSTEM")
    check_links "$new"
    check_mounted "$new"
    new=$(resolve "$new")
    check_new_folder
    check_source "$old/" "$new"
    stop_helpers
    if is_upgraded; then
        stop_services postgresql.service
        reuse_copy "$new" "$(describe_upgrade)"
        say "$new already has the upgraded data"
        return
    fi
    begin_work "$new"
    check_room "$old/" "$new"
    start_old_server
    make_new_cluster
    run_pg_upgrade --check
    stop_helpers

    stop_services postgresql.service
    say "upgrading $old to $new"
    run_pg_upgrade
    [ ! -e update_extensions.sql ] || say "afterwards, update the extensions: $(as_postgres cat update_extensions.sql)"
    cd /
    put_in_place "$new" "$(describe_upgrade)"
    say "the old cluster stays in $old"
}
