# Names the boot loader that a system installs.
# uses: root.sh installer.sh

# systemd_version SYSTEM: prints the version in the name of its systemd. As in nixpkgs, that begins after the first dash
# before a digit, because the name can contain a platform: systemd-aarch64-unknown-linux-gnu-260.2.
systemd_version() {
    readlink "$1/systemd" | awk '{ sub(/.*\//, "") } match($0, /-[0-9]+(\.[0-9]+)*/) { print substr($0, RSTART + 1, RLENGTH - 1) }'
}

# loader_of SYSTEM: prints the boot loader that a system installs, and what tells one build of it from another; see host.BootLoader.
loader_of() {
    local settings
    settings=$(installed_loaders "${1#"$root"}" settings)
    case $settings in
    *'place grub|'*) printf 'grub %s\n' "$(printf '%s\n' "$settings" | sed -n 's/^package //p' | tr '\n' ' ')" ;;
    *'place systemd_boot|'*) printf 'systemd-boot %s\n' "$(systemd_version "$1")" ;;
    esac
}
