# Runs the installer of a boot loader.
#
# uses: switching/switch.sh
# input: toplevel - the system of the default entry
# input: installer_of - the system whose boot loader to install, if not that of $toplevel

# exec_installer: becomes switch-to-configuration boot. That program can't be asked for the boot loader of another system, so for
# $installer_of this does the same work: it takes the lock, passes the default system as an argument, and syncs the store.
exec_installer() {
    local installer=''
    if [ -n "$installer_of" ]; then
        installer=$(sed -n "s/^export INSTALL_BOOTLOADER='\(.*\)'\$/\1/p; /<<'EOFBOOTLOADER/{n;p;}" "$installer_of/bin/switch-to-configuration")
    fi
    [ -n "$installer" ] || exec_switch boot
    mkdir -p /run/nixos && exec 9>>/run/nixos/switch-to-configuration.lock
    flock -n 9 || { echo 'Could not acquire lock' && exit 1; }
    # shellcheck disable=SC2086 # a command with its arguments
    $installer "$toplevel" 9>&- || { echo 'Failed to install bootloader' && exit 1; }
    sync -f /nix/store
    exit
}
