#!/bin/sh
# Installs a boot loader that doesn't start. It writes to a disk, so it refuses to run anywhere but in a guest.
set -eu
grep -q ' guest\.system=' /proc/cmdline
if [ -e /boot/EFI/BOOT/BOOTX64.EFI ]; then
    echo 'This is no program.' >/boot/EFI/BOOT/BOOTX64.EFI
else
    dd if=/dev/zero of=/dev/vda bs=512 seek=1 count=32 conv=notrunc,fsync status=none
fi
