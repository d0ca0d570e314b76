# These functions find out whether a host can boot a system once, and then return to its default entry.
# They run nothing from the new system, because a plan may be about an untrusted one.
# uses: root.sh say.sh systems.sh specialisations.sh bootentry.sh bootparts.sh installer.sh loader.sh passphrase.sh
# input: in_profile - the system in the profile
# global: trial_loader trial_folder trial_esp trial_places - set by find_trial_loader

# find_trial_loader: sets $trial_loader, $trial_folder to where that loader has its entries, and $trial_esp to where systemd-boot
# has its loader.conf. Fails unless the system in the profile installs exactly one copy of systemd-boot or GRUB.
find_trial_loader() {
    find_loaders
    trial_places=$loader_places
    trial_esp=${trial_places#*|} trial_esp=$root${trial_esp%|*}
    case $trial_places in
    *"$newline"*) return 1 ;;
    'systemd_boot|'*) trial_loader=systemd-boot trial_folder=$root${trial_places##*|} ;;
    'grub|'*) trial_loader=grub trial_folder=$trial_esp/grub ;;
    *) return 1 ;;
    esac
}

# grub_can_write FOLDER: whether GRUB can clear next_entry there. It overwrites the file's blocks in place, so it refuses file
# systems with checksums, RAID, LVM and encrypted disks; see "The GRUB environment block" in its manual.
grub_can_write() {
    local kind device
    read -r kind device <<END
$(findmnt -n -r -o FSTYPE,MAJ:MIN -T "$1" 2>/dev/null | tail -n 1)
END
    case $kind in ext2 | ext3 | ext4 | vfat | xfs) ;; *) return 1 ;; esac
    device=$root/sys/dev/block/$device
    [ -e "$device" ] && [ ! -e "$device/dm" ] && [ ! -e "$device/md" ] && [ ! -e "$device/../md" ]
}

# secure_boot: whether it is on. The value follows four bytes of attributes, and efivarfs doesn't allow seeking to it.
secure_boot() {
    [ "$(od -A n -v -t u1 "$root"/sys/firmware/efi/efivars/SecureBoot-8be4df61-* 2>/dev/null | awk '{ print $5 }')" = 1 ]
}

# systemd_boot_takes_variables: whether systemd-boot has started this host, and we can tell it what to start next.
systemd_boot_takes_variables() {
    efi_variable LoaderInfo
    case $efi_value in systemd-boot*) grep -q '^[^ ]* [^ ]* efivarfs rw[, ]' "$root/proc/mounts" ;; *) false ;; esac
}

# longest_command_line: prints the kernel's limit, COMMAND_LINE_SIZE.
longest_command_line() { case $(uname -m) in x86_64 | i?86 | aarch64) echo 2047 ;; *) echo 1023 ;; esac; }

# same_kernel SYSTEM OTHER: whether two systems have the same kernel and initrd.
same_kernel() { changed_parts "$1" "$2" kernel initrd && [ -z "$changed" ]; }

# units_obstacle SYSTEM: prints a word for why a system takes no units from its kernel command line, or nothing.
units_obstacle() {
    local version
    version=$(systemd_version "$1") version=${version%%.*}
    if [ "${version:-0}" -lt 256 ]; then
        echo systemd
    else
        case " $(params "$1") " in *' systemd.import_credentials='[nf0]*) echo credentials ;; esac
    fi
}

# trial_obstacle TOPLEVEL: prints a word for what rules out a trial boot, or nothing; see host.TrialObstacle. While the host
# doesn't have the system, the running one stands in for it. Package bootmenu decides whether there is room.
trial_obstacle() {
    local system parameters why
    system=$1
    [ -n "$1" ] && [ -e "$1" ] || system=$root/run/current-system
    parameters=$(params "$system")
    if secure_boot || [ -e "$root/boot/grub/grub.cfg.sig" ]; then echo signed
    elif ! find_trial_loader; then case $trial_places in *"$newline"*) echo mirrors ;; *) echo loader ;; esac
    elif [ "$trial_loader" = grub ] && ! grep -qs 'save_env next_entry' "$trial_folder/grub.cfg"; then echo loader
    elif [ "$trial_loader" = grub ] && ! grub_can_write "$trial_folder"; then echo grubenv
    elif [ "$trial_loader" = systemd-boot ] && ! systemd_boot_takes_variables; then echo variables
    elif [ "$system" = "$1" ] && [ "$(installed_loaders "${system#"$root"}")" != "$(installed_loaders "$in_profile")" ]; then echo replaced
    elif [ ! -f "$system/kernel" ] || [ ! -f "$system/initrd" ]; then echo kernel
    elif [ -e "$system/xen.gz" ] || { [ -f "$system/boot.json" ] && grep -q org.xenproject "$system/boot.json"; }; then echo xen
    elif why=$(units_obstacle "$system") && [ -n "$why" ]; then echo "$why"
    elif [ $((${#parameters} + 1200)) -gt "$(longest_command_line)" ]; then echo parameters # with init= and our own
    fi
}

# trial_facts TOPLEVEL: prints all that a plan needs for a trial boot of the system; see host.Trial.
trial_facts() {
    local obstacle booted base link default
    obstacle=$(trial_obstacle "$1")
    say trial "obstacle ${obstacle:-none}"
    ! may_ask_for_passphrase || say trial passphrase
    booted=$root/run/booted-system
    [ -z "$obstacle" ] && [ -e "$booted" ] && find_trial_loader || return 0
    base=$booted
    for link in "$root"/nix/var/nix/profiles/system-*-link; do
        unwrap "$link"
        ! specialises "$booted" "$unwrapped" || base=$unwrapped
    done
    changed_parts "$booted" "$base"
    [ -z "$changed" ] || base=$booted # that boot proves nothing about the base
    base=$(readlink -f "$base")
    say trial "booted $(sed -n 's/^btime //p' "$root/proc/stat" 2>/dev/null | grep . || echo 0) $base"
    default=${in_profile##*/}
    ! grep -qs " deploy-ssh.trial=[^ ]* deploy-ssh.fallback=${default%%-*} " "$root/proc/cmdline" || say trial was-fallback
    [ -z "$(units_obstacle "$in_profile")" ] || say trial profile-cant-watch
    [ ! -e "$1" ] || say trial "wanted-loader $(loader_of "$1")"
    if [ "$trial_loader" = grub ]; then
        say trial "booted-loader $(loader_of "$base")"
    else
        efi_variable LoaderInfo
        say trial "booted-loader $efi_value"
        ! installed_loaders "$in_profile" settings | grep -qx 'variables no' || say trial no-efi-variables
    fi
}
