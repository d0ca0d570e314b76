# Reads the settings of a system's boot loader installer.
# uses: root.sh
# global: in_store - an awk function
# global: installer_facts - set by read_installer
# global: installer_question - what they answer

# in_store is an awk function that says whether a path leads to a file below $STORE. A system that nobody trusts yet can name any
# file or device.
# shellcheck disable=SC2016 # awk starts the shell that expands these
in_store='function in_store(path) {
    return path ~ /^\/[^\047]*$/ && !system("f=$(readlink -f \047" path "\047) && test -f \"$f\" && test \"${f#\"$STORE\"/}\" != \"$f\"")
}'

# installed_loaders TOPLEVEL: prints where a system installs its boot loader, as a line READER|FOLDER|ENTRIES for
# each copy; ENTRIES is systemd-boot's XBOOTLDR partition. It prints nothing for an installer that we don't
# know, such as most of boot.loader.external. With a second argument, it prints the installer's settings instead:
# "place" with each of those lines, "limit" with its configurationLimit, "package PATH" for each GRUB that it installs, and for
# systemd-boot "variables no" if it must not touch EFI variables, and "rewrites-initrds yes" if it copies initrds to add secrets.
#
# No file of a toplevel states this. So we follow switch-to-configuration to its installer, and that to the files
# into which the loader's module has put the folders; see nixos/modules/system/boot/loader. The Perl form of
# switch-to-configuration has the installer in the line after EOFBOOTLOADER. lanzaboote's hook passes its partition
# to lzbt right before the generations (nix/modules/lanzaboote.nix). Nothing here runs any of them.
installed_loaders() {
    read_installer "$@"
    [ -z "$installer_facts" ] || printf '%s\n' "$installer_facts"
}

# read_installer TOPLEVEL [settings [trusted]]: sets $installer_facts to what installed_loaders prints. The host's own systems are trusted,
# so their store paths needn't be checked with in_store. Files in the store don't change, so the same question twice in a row reads them once.
read_installer() {
    case $1 in /nix/store/*) [ "${installer_question:-}" != "$root $*" ] || [ -z "$installer_facts" ] || return 0 ;; esac
    installer_question="$root $*"
    installer_facts=$(SETTINGS=${2:-} TRUSTED=${3:-} ROOT=$root STORE=$root${1%/*} SWITCH=$1/bin/switch-to-configuration LC_ALL=C \
        exec awk "$in_store$follow_installer" 2>/dev/null)
}

# follow_installer is an awk program for read_installer.
follow_installer='
    function quoted(text) { sub(/^[^"]*"/, "", text); sub(/".*/, "", text); return text }
    function place(reader, folder, entries) { if (folder ~ /^\//) print (ENVIRON["SETTINGS"] ? "place " : "") reader "|" folder "|" entries }
    function setting(name, value) { if (value != "" && ENVIRON["SETTINGS"]) print name, value }
    function is_trusted(path) { return ENVIRON["TRUSTED"] && path ~ /^\/nix\/store\// }
    function readable(path) { return !ENVIRON["SETTINGS"] || is_trusted(path) || in_store(ENVIRON["ROOT"] path) }
    function follow(path) { if (!(path in known) && readable(path)) known[queue[++files] = path] = 1 }
    function command(text,   word, words, i, folder) {
        gsub(/["\047]/, " ", text); words = split(text, word, " ")
        if (word[1] ~ /[-\/]init-script-builder\.sh$/) return place("init_script", "/sbin")
        if (word[1] ~ /[-\/]extlinux-conf-builder\.sh$/) {
            folder = "/boot"
            for (i = 2; i < words; i++) if (word[i] == "-d") folder = word[i + 1]
            for (i = 2; i < words; i++) if (word[i] == "-g") setting("limit", word[i + 1])
            return place("extlinux", folder)
        }
        for (i = 1; i <= words; i++) {
            sub(/^.*\(/, "", word[i])
            if (word[i] ~ /(^|\/)lzbt$/) signs = 1
            if (signs && word[i] == "/nix/var/nix/profiles/system-*-link") place("lanzaboote", argument, argument)
            if (word[i] != "\\") argument = word[i]
            if (word[i] ~ /^\/nix\/store\/.*[-\/](install-grub\.sh|grub-config\.xml|install-systemd-boot\.sh|systemd-boot|limine-install\.(sh|py|json))$/) follow(word[i])
        }
    }
    BEGIN {
        if (!readable(ENVIRON["SWITCH"])) exit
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
                else if ((before ~ /<attr name="configurationLimit">/ || line ~ /^CONFIGURATION_LIMIT = /) && match(line, /[0-9]+/))
                    setting("limit", substr(line, RSTART, RLENGTH))
                else if (line ~ /^class InitrdWithSecretsWriter/) setting("rewrites-initrds", "yes")
                else if (line ~ /^CAN_TOUCH_EFI_VARIABLES = /) setting("variables", quoted(line) == "1" ? "yes" : "no")
                else if (line ~ /^EFI_SYS_MOUNT_POINT = /) esp = quoted(line)
                else if (line ~ /^BOOT_MOUNT_POINT = /) place("systemd_boot", esp, quoted(line))
                else if (queue[n] ~ /limine-install\.json$/ && match(line, /"efiMountPoint":/))
                    place("limine", line ~ /"efiSupport":true/ ? quoted(substr(line, RSTART + RLENGTH)) : "/boot")
                else if (queue[n] !~ /\.xml$/ && line !~ /^[ \t]*#/) command(line)
                before = line
            }
        }
    }'
