# Ends the unit that waits in $dir to make the boot entry, see start_early.
#
# input: dir - the deploy's folder
rm -f "$dir/boot.early"
[ ! -p "$dir/boot.wake" ] || : <>"$dir/boot.wake"
