# installed_loaders TOPLEVEL: prints where a system installs its boot loader, as a line READER|FOLDER|ENTRIES for
# each copy; ENTRIES is systemd-boot's XBOOTLDR partition. It prints nothing for an installer that is none of
# nixpkgs' own, such as that of boot.loader.external. With a second argument, it prints the installer's settings instead:
# "package PATH" for each GRUB that it installs, and "variables no" if systemd-boot's must not touch EFI variables.
#
# No file of a toplevel states this. So we follow switch-to-configuration to its installer, and that to the files
# into which the loader's module has put the folders; see nixos/modules/system/boot/loader. The Perl form of
# switch-to-configuration has the installer in the line after EOFBOOTLOADER. Nothing here runs any of them.
installed_loaders() {
    SETTINGS=${2:-} ROOT=$root SWITCH=$1/bin/switch-to-configuration LC_ALL=C awk '
    function quoted(text) { sub(/^[^"]*"/, "", text); sub(/".*/, "", text); return text }
    function place(reader, folder, entries) { if (folder ~ /^\// && !ENVIRON["SETTINGS"]) print reader "|" folder "|" entries }
    function setting(name, value) { if (value != "" && ENVIRON["SETTINGS"]) print name, value }
    function follow(path) { if (!(path in known)) known[queue[++files] = path] = 1 }
    function command(text,   word, words, i, folder) {
        gsub(/["\047]/, " ", text); words = split(text, word, " ")
        if (word[1] ~ /[-\/]init-script-builder\.sh$/) return place("init_script", "/sbin")
        if (word[1] ~ /[-\/]extlinux-conf-builder\.sh$/) {
            folder = "/boot"
            for (i = 2; i < words; i++) if (word[i] == "-d") folder = word[i + 1]
            return place("extlinux", folder)
        }
        for (i = 1; i <= words; i++) {
            sub(/^.*\(/, "", word[i])
            if (word[i] ~ /^\/nix\/store\/.*[-\/](install-grub\.sh|grub-config\.xml|install-systemd-boot\.sh|systemd-boot|limine-install\.(sh|py|json))$/) follow(word[i])
        }
    }
    BEGIN {
        while ((getline line < (ENVIRON["ROOT"] ENVIRON["SWITCH"])) > 0) {
            if (sub(/^export INSTALL_BOOTLOADER=\047/, "", line) || before ~ /<<\047EOFBOOTLOADER/) {
                command(line)
                sub(/[ \047].*/, "", line)
                if (line !~ /[-\/](init-script|extlinux-conf)-builder\.sh$|\/true$/) follow(line)
                break
            }
            before = line
        }
        for (n = 1; n <= files; n++) {
            esp = ""
            while ((getline line < (ENVIRON["ROOT"] queue[n])) > 0) {
                if (before ~ /<attr name="bootPath">/) place("grub", quoted(line))
                else if (before ~ /<attr name="grub(Efi)?">/) setting("package", quoted(line))
                else if (line ~ /^CAN_TOUCH_EFI_VARIABLES = /) setting("variables", quoted(line) == "1" ? "yes" : "no")
                else if (line ~ /^EFI_SYS_MOUNT_POINT = /) esp = quoted(line)
                else if (line ~ /^BOOT_MOUNT_POINT = /) place("systemd_boot", esp, quoted(line))
                else if (queue[n] ~ /limine-install\.json$/ && match(line, /"efiMountPoint":/))
                    place("limine", line ~ /"efiSupport":true/ ? quoted(substr(line, RSTART + RLENGTH)) : "/boot")
                else if (queue[n] !~ /\.xml$/ && line !~ /^[ \t]*#/) command(line)
                before = line
            }
        }
    }' 2>/dev/null
}
