# Follows observe, and adds the boot partitions.
# uses: bootlayout.sh
# input: always - 0 to leave them out if the host already boots the wanted system
# optional: toplevel chosen - the wanted system; in a rollback, examine_generation has chosen it

wanted=${chosen:-${toplevel:-}}
if [ "$always" = 1 ] || ! boots_already "$wanted"; then boot_layout "$wanted"; fi
