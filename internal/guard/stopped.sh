# Starts the services again that moveData or postgresUpgrade has stopped for a copy, which loses no data. It is the one undo that needs
# no evidence. nix/data/README.md says what the functions of those modules' programs promise.
#
# uses: evidence.sh rescue.sh undo.sh
# input: dir deploy - the guard's folder, and the deploy that it guards

# undo_stops: undoes those steps if the deployer has stayed away after them. Any later step may need the services to be down.
undo_stops() {
    local action name number program
    for number in $(newest_first); do
        action=$dir/actions/$number
        has_begun "$action" || continue
        read -r _ name <"$action.name"
        program=/run/deploy-ssh-modules/${name%%: *}/program
        [ -e "$program" ] || break
        sh -e "$program" abandon_copy </dev/null || continue
        record_line deploy "$deploy"
        tell event "the deployer was silent before the switch, with services stopped for a copy of their data"
        undo_each "$number"
    done
}
