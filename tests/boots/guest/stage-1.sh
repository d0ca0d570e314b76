#!/bin/busybox sh
# shellcheck shell=dash
# The initrd's init. It mounts the disks that the kernel's command line names, and starts the system's init.

# As in NixOS's stage-1-init.sh: the kernel panics when init exits, and else somebody must come to the console.
fail() {
    echo "stage 1 failed: $1"
    [ -z "$panic_on_fail" ] || exit 1
    while :; do sleep 1000; done
}

/bin/busybox --install -s /bin
mount -t proc proc /proc
mount -t devtmpfs dev /dev
panic_on_fail='' boot='' wipe=''
read -r line </proc/cmdline
for word in $line; do
    case $word in
    init=*) init=${word#*=} ;;
    boot.panic_on_fail | stage1panic=1) panic_on_fail=1 ;;
    guest.root=*) root=${word#*=} ;;
    guest.boot=*) boot=${word#*=} ;;
    guest.wipe) wipe=1 ;;
    guest.hang)
        echo 'stage 1 hangs'
        while :; do sleep 1000; done
        ;;
    esac
done
[ ! -e /secret ] || cat /secret

for module in /modules/*/*.ko; do insmod "$module"; done
if [ -n "$wipe" ]; then
    mount -t tmpfs -o mode=755 root /new
    mkdir /new/persist
    mount -t ext4 "$root" /new/persist || fail "can't mount $root"
    cd /new || exit
    cp -a persist/bin persist/sbin persist/lib persist/lib64 persist/etc persist/var persist/root persist/tmp .
    mkdir boot dev nix proc run sys usr
    mount -o bind persist/nix nix
else
    mount -t ext4 "$root" /new || fail "can't mount $root"
fi
mount -t ext4 -o ro /dev/vdb /new/usr || fail "can't mount /usr"
[ -z "$boot" ] || mount -t "${boot%%:*}" "${boot#*:}" /new/boot || fail "can't mount /boot"
mount -t tmpfs -o mode=755 run /new/run
mount -o move /proc /new/proc
mount -o move /dev /new/dev
exec switch_root /new "$init"
