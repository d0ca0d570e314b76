# Ends the unit that waits in $dir to make the boot entry, see start_early.
#
# uses: probe/clock.sh
# input: dir - the deploy's folder
rm -f "$dir/boot.early"
wake "$dir/boot.wake"
