# Reads the boot partitions and all that decides what an installer does to them; see package bootmenu. It follows observe.
# uses: say.sh links.sh observe.sh bootentry.sh bootsystems.sh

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
    local format="$1" found file
    shift
    found=$(for file; do [ ! -f "$file" ] || printf '%s\n' "$file"; done)
    [ -z "$found" ] || printf '%s\n' "$found" | with_lines stat -c "$format"
}

# boot_partition FOLDER: prints its room, files and entries. The installer runs as root, who can also use the blocks that ext4 reserves.
boot_partition() (
    cd "$1" && [ -r . ] || exit 0
    sharing=$(df -P . /nix/store | awk '{ device[NR] = $1 " " $2 } END { print device[2] == device[3] ? "shared" : "own" }')
    room=$(stat -f -c '%S %f' .) || exit
    printf 'partition %s %s %s\n' "$1" "$room" "$sharing"
    sizes_of 'file %s %n' EFI/nixos/* kernels/* nixos/* loader/loader.tmp grub/grub.cfg.tmp extlinux/extlinux.conf.tmp* &&
        sizes_of 'staged %s' deploy-ssh-trial/* grub/deploy-ssh-trial/* && boot_entries
)

describe_boot() {
    local profiles=/nix/var/nix/profiles default installers link folder
    default=${rest_of_host#*"${newline}boot-entry "} default=${default%%"$newline"*}
    installers=$(
        [ ! -d "$1" ] || boot_installer "$1"
        [ ! -d "$in_profile" ] || [ "$in_profile" = "$1" ] || boot_installer "$in_profile"
        [ ! -d "$default" ] || [ "$default" = "$1" ] || [ "$default" = "$in_profile" ] || boot_installer "$default"
    )
    [ -z "$installers" ] || printf '%s\n' "$installers"
    set -- "$profiles"/system-*-link "$profiles"/system-profiles/*-link /run/booted-system /run/current-system ${1:+"$1"}
    boot_systems /nix/store yes "$@" || return
    for link; do
        case $link in "$profiles"/*) [ ! -L "$link" ] || can_boot "$link" || printf 'generation %s -\n' "${link#"$profiles"/}" ;; esac
    done
    [ ! -L $profiles/system ] || printf 'current %s\n' "$(readlink $profiles/system)"
    { present_loaders && printf '%s\n' "$installers" '|/boot|'; } |
        awk -F '|' '$1 !~ /init_script$/ { for (i = NF; i > 1; i--) if ($i != "" && !seen[$i]++) print $i }' | {
        while IFS= read -r folder; do boot_partition "$folder" || exit; done
    } && echo complete
}

# boot_layout TOPLEVEL: prints the layout on the way to a system. A very long one is cut off, so that the probe stays within its limits.
boot_layout() { describe_boot "$1" 2>/dev/null | sed -n '1,6000s/^/boot-layout /p'; }

# boots_already TOPLEVEL: whether a deploy has no reason to run the installer.
boots_already() {
    [ "$1" = "$in_profile" ] && [ ! -e /run/deploy-ssh/unmade-entry ] || return 1
    case $rest_of_host$newline in *"${newline}boot-entry $1$newline"*) ;; *) false ;; esac
}
