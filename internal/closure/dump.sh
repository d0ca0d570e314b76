# Prints archives from a build host's store.
# uses: archives.sh probe/store.sh
# input: batches - the arguments of print_archives, one call a line
choose_store build
printf '%s\n' "$batches" | while read -r requests sizes; do
    print_archives "$requests" "$sizes" || exit
done
