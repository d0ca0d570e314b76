# Reads the host on its way to the target of a rollback.
# uses: observe.sh restarts.sh generation.sh history.sh
# input: generation chosen - the arguments of examine_generation

examine_generation "$generation" "$chosen"
restarts &
observe "$chosen"
history
