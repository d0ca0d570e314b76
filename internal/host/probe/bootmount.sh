# Finds a boot partition that is not mounted. An installer would write into the empty mount point, which no loader reads.
# uses: root.sh installer.sh
# global: unmounted - set by lacks_boot_partition

# lacks_boot_partition TOPLEVEL: whether its fstab has a mount point for its loader's files where nothing is mounted, not even an automount.
lacks_boot_partition() {
    local mounted=' ' device point
    [ -r "$root$1/etc/fstab" ] && [ -r "$root/proc/mounts" ] || return 1
    while read -r _ point _; do mounted="$mounted$point "; done <"$root/proc/mounts"
    while read -r device unmounted _; do
        case $device,$unmounted in '#'* | *,/ | *,[!/]* | ,) continue ;; esac
        case $mounted in *" ${unmounted%/} "*) continue ;; esac
        case $(installed_loaders "$1" | tr '\n' '|') in *"|${unmounted%/}"[/\|]*) return 0 ;; esac
    done <"$root$1/etc/fstab"
    return 1
}
