# Prints what a guest runs and boots, and all that isn't NixOS's own in /boot and the boot loader's variables.
# It shares no code with the program.
timeout 120 systemctl --wait is-system-running >/dev/null
echo "running $(readlink /run/current-system)"
echo "booted $(readlink /run/booted-system)"
echo "profile $(readlink -f /nix/var/nix/profiles/system)"
echo "default $(bash /nix/store/*-toplevel-host/boot-loader.sh)"
{
    find /boot -mindepth 1 -path /boot/grub/i386-pc -prune -o -print | grep -vxE \
        '/boot/(grub(/grub\.cfg|/grubenv|/state)?|kernels(/[0-9a-z]{32}-.*)?|EFI(/BOOT(/BOOTX64\.EFI)?|/nixos(/[0-9a-z]{32,}-.*|/\.extra-files)?)?|loader(/loader\.conf|/entries(/nixos-.*)?)?|filler)'
    grep -sH deploy-ssh /boot/grub/grub.cfg /boot/loader/loader.conf
    grep -sH '^[^#=]*=.' /boot/grub/grubenv
    find /sys/firmware/efi/efivars -regextype egrep -regex '.*/Loader(Entry(OneShot|Default|Preferred)|Config.*)-.*' 2>/dev/null
    find /nix/var -name '*trial*'
    grep -Hvx 0 /proc/sys/kernel/panic
    systemctl list-units --plain --no-legend --state=active,failed '*trial*'
} | sed 's/^/leftover /'
