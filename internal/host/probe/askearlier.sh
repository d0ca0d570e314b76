# Reads the host on its way to the target of a rollback.
# uses: observe.sh restarts.sh generation.sh history.sh secretusers.sh oldsecrets.sh
# input: generation chosen - the arguments of examine_generation
# optional: secret_files - the paths of the node's secrets

examine_generation "$generation" "$chosen"
[ -z "$chosen" ] || say_secret_uses "$chosen" "${secret_files:-}"
restarts &
observe "$chosen"
say_old_secrets_time
history
