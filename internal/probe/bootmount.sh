# Finds a boot partition that is not mounted. An installer would write into the empty mount point, which no loader reads.
# uses: root.sh installer.sh
# global: unmounted - set by lacks_boot_partition

# lacks_boot_partition TOPLEVEL: whether its fstab has a mount point for its loader's files where nothing is mounted, not even an automount.
# If we don't know the loader, any partition in /boot counts that the system would mount or automount.
lacks_boot_partition() {
    local mounted=' ' device point options loaders
    [ -r "$root$1/etc/fstab" ] && [ -r "$root/proc/mounts" ] || return 1
    while read -r _ point _; do mounted="$mounted$point "; done <"$root/proc/mounts"
    while read -r device unmounted _ options _; do
        case $device,$unmounted in '#'* | *,/ | *,[!/]* | ,) continue ;; esac
        case $mounted in *" ${unmounted%/} "*) continue ;; esac
        loaders=$(installed_loaders "$1" | tr '\n' '|')
        case $loaders in *"|${unmounted%/}"[/\|]*) return 0 ;; ?*) continue ;; esac
        [ ! -e "$root/run/systemd/container" ] || continue # it has no loader
        case ,$options, in *,x-systemd.automount,*) ;; *,noauto,*) continue ;; esac
        case $unmounted in /boot | /boot/*) return 0 ;; esac
    done <"$root$1/etc/fstab"
    return 1
}
