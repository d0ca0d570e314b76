# Prints archives from a build host's store.
# uses: archives.sh host/probe/store.sh
# input: requests sizes - for print_archives
choose_store build
print_archives "$requests" "$sizes"
