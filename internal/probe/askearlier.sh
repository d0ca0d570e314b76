# Reads the host on its way to the target of a rollback.
# uses: observe.sh restarts.sh generation.sh history.sh targetsecrets.sh oldsecrets.sh
# input: generation chosen - the arguments of examine_generation
# optional: secret_files - the paths of the node's secrets

examine_generation "$generation" "$chosen"
[ -z "$chosen" ] || say_target_secrets "$chosen" "${secret_files:-}"
restarts &
observe "$chosen"
say_old_secrets_time
history
