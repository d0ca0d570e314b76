# Reads the boot partitions and all that decides what an installer does to them; see package bootmenu. It follows observe.
# uses: say.sh systems.sh links.sh observe.sh bootentry.sh bootsystems.sh

# boot_entries: prints NixOS's entries in the current folder, each as "entry LOADER GENERATION BYTES SYSTEM".
boot_entries() {
    LC_ALL=C awk "$system_of"'
    BEGIN {
        for (i = 1; i < ARGC; i++) {
            loader = ARGV[i]; sub(/\/.*/, "", loader)
            generation = bytes = 0; toplevel = ""
            while ((getline line < ARGV[i]) > 0 && line != "### BEGIN deploy-ssh-trial") {
                bytes += length(line) + 1
                if (line ~ /^[ \t]*(menuentry|LABEL) /) generation = 0
                if (match(line, /^(version Generation |menuentry "[^"]* - Configuration |LABEL nixos-)/)) generation = int(substr(line, RLENGTH + 1))
                if (system_of(line) == "") continue
                toplevel = system_of(line)
                if (loader != "loader") print "entry", loader, generation, 0, toplevel
            }
            close(ARGV[i])
            if (loader == "loader" && bytes) print "entry systemd_boot", generation, bytes - 1, (toplevel == "" ? "-" : toplevel)
        }
    }' loader/entries/nixos-*.conf grub/grub.cfg extlinux/extlinux.conf
}

# sizes_of FORMAT FILE...: prints stat's format for those of the files that exist.
sizes_of() {
    local format="$1" file
    shift
    for file; do
        shift
        [ ! -f "$file" ] || set -- "$@" "$file"
    done
    [ $# = 0 ] || stat -c "$format" "$@"
}

# boot_partition FOLDER: prints its room, files and entries. The installer runs as root, who can also use the blocks that ext4 reserves.
boot_partition() (
    cd "$1" && [ -r . ] || exit 0
    { read -r _; read -r device size _; read -r store_device store_size _; } <<END
$(df -P . /nix/store)
END
    if [ "$device $size" = "$store_device $store_size" ]; then sharing=shared; else sharing=own; fi
    room=$(stat -f -c '%S %f' .) || exit
    printf 'partition %s %s %s\n' "$1" "$room" "$sharing"
    sizes_of 'file %s %n' EFI/nixos/* kernels/* nixos/* loader/loader.tmp grub/grub.cfg.tmp extlinux/extlinux.conf.tmp* &&
        sizes_of 'staged %s' deploy-ssh-trial/* grub/deploy-ssh-trial/* && boot_entries
)

# boot_partitions: reads lines of READER|FOLDER|ENTRIES, and describes each of their folders once.
boot_partitions() {
    local reader esp entries folder seen='||'
    while IFS='|' read -r reader esp entries; do
        case $reader in *init_script) continue ;; esac
        for folder in "$entries" "$esp"; do
            case $seen in *"|$folder|"*) continue ;; esac
            seen="$seen$folder|"
            boot_partition "$folder" || return
        done
    done
}

# boot_installers WANTED OWN...: prints the settings of each system's installer once. The host has run or installed its own systems.
boot_installers() {
    local wanted="$1" system seen=' ' trust
    for system; do
        case $seen in *" $system "*) continue ;; esac
        seen="$seen$system "
        if [ "$system" = "$wanted" ]; then trust=''; else trust=trusted; fi
        [ ! -d "$system" ] || boot_installer "$system" $trust
    done
}

describe_boot() {
    local profiles=/nix/var/nix/profiles default installers link
    default=${rest_of_host#*"${newline}boot-entry "} default=${default%%"$newline"*}
    resolve /run/booted-system
    installers=$(boot_installers "$1" "$in_profile" "$default" "$resolved")
    [ -z "$installers" ] || printf '%s\n' "$installers"
    set -- "$profiles"/system-*-link "$profiles"/system-profiles/*-link /run/booted-system /run/current-system ${1:+"$1"}
    boot_systems /nix/store yes "$@" || return
    for link; do
        case $link in "$profiles"/*) [ ! -L "$link" ] || can_boot "$link" || printf 'generation %s -\n' "${link#"$profiles"/}" ;; esac
    done
    [ ! -L $profiles/system ] || printf 'current %s\n' "$(readlink $profiles/system)"
    # $installers already has the places of an installer that we know.
    loader_places=
    case $installers in *"installer $in_profile place "*) ;; *) find_loaders ;; esac
    boot_partitions <<END && echo complete
$loader_places
$installers
|/boot|
END
}

# boot_layout TOPLEVEL: prints the layout on the way to a system. A very long one is cut off, so that the probe stays within its limits.
boot_layout() { describe_boot "$1" 2>/dev/null | sed -n '1,6000s/^/boot-layout /p'; }

# boots_already TOPLEVEL: whether a deploy has no reason to run the installer.
boots_already() {
    [ "$1" = "$in_profile" ] && [ ! -e /run/deploy-ssh/unmade-entry ] || return 1
    case $rest_of_host$newline in *"${newline}boot-entry $1$newline"*) ;; *) false ;; esac
}
