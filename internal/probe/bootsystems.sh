# These functions describe systems for package bootmenu. They run wherever a system is: on a host, on a build host and on the
# deployer, which may be a Mac. They run nothing from a system, and read no file outside the store.
# uses: installer.sh filter.sh

# exec_with_lines TEXT COMMAND...: becomes a command, with the lines of a text as further arguments.
exec_with_lines() {
    local text="$1" IFS='
'
    shift
    set -f
    # shellcheck disable=SC2086 # one argument for each line
    exec "$@" $text
}

can_boot() { [ -f "$1/nixos-version" ] && [ -f "$1/kernel" ] && [ -f "$1/initrd" ]; }

# boot_installer TOPLEVEL [trusted]: prints the settings of a system's installer.
boot_installer() {
    local setting its_value
    echo "installer $1 read"
    read_installer "$1" settings "${2:-}"
    while read -r setting its_value; do
        case $setting in place | limit | rewrites-initrds) printf 'installer %s %s %s\n' "$1" "$setting" "$its_value" ;; esac
    done <<END
$installer_facts
END
}

# list_parts LINK...: prints four paths for each system and specialisation that can boot.
list_parts() {
    local base system bootspec
    for base; do
        can_boot "$base" || continue
        for system in "$base" "$base"/specialisation/*; do
            can_boot "$system" || continue
            case $system in *[[:cntrl:]]*) continue ;; esac
            [ -f "$system/boot.json" ] && bootspec=boot.json || bootspec=nixos-version
            printf '%s\n' "$system/nixos-version" "$system/kernel" "$system/initrd" "$system/$bootspec"
        done
    done
}

# boot_systems STORE ON_HOST LINK...: prints the kernel, initrd and secrets of the systems behind the links, and of their
# specialisations. Unless ON_HOST is empty, it also looks for missing secrets. A host can have hundreds of generations, so the number of
# processes doesn't depend on them. nixos-version leads to the toplevel even through deploy-rs's wrapper.
boot_systems() {
    local store="$1" on_host="$2" parts targets images sizes
    shift 2
    parts=$(list_parts "$@")
    [ -n "$parts" ] || return 0
    targets=$(exec_with_lines "$parts" readlink -f) || return
    images=$(exec_with_input "$targets" env STORE="$store" awk 'index($0, ENVIRON["STORE"] "/") != 1 { exit 1 } NR % 4 > 1 && !seen[$0]++') || return
    sizes=$(exec_with_lines "$images" wc -c) || return
    # jq has indented boot.json, in which each specialisation repeats the key further in.
    # The appender copies each secret with "cp -a"; see nixos/modules/system/boot/stage-1.nix.
    printf '%s\n' "$sizes" - "$targets" - "$parts" | ON_HOST=$on_host STORE=$store LC_ALL=C awk "$in_store"'
    function appender_in(bootspec,   line, found) {
        while (found == "" && (getline line < bootspec) > 0)
            if (sub(/^(    |[{].*)"initrdSecrets": *"/, "", line) && sub(/".*/, "", line)) found = line
        close(bootspec)
        return found
    }
    function missing_secret(appender,   line, word) {
        if (appender in missing) return missing[appender]
        missing[appender] = ""
        if (!in_store(appender)) return ""
        while ((getline line < appender) > 0) {
            split(line, word, " ")
            if (word[1] word[2] == "cp-a" && word[3] ~ /^\/[A-Za-z0-9+._\/-]*$/ && system("test -e " word[3] " || test -L " word[3]) == 1)
                missing[appender] = word[3]
        }
        close(appender)
        return missing[appender]
    }
    $0 == "-" { part++; n = 0; next }
    !part { size[$2] = $1; next }
    part == 1 { target[++n] = $0; next }
    ++n % 4 == 1 {
        link = $0; toplevel = target[n]
        sub(/\/nixos-version$/, "", link); sub(/\/nixos-version$/, "", toplevel)
        if (!described[toplevel]++) {
            print "system", toplevel, size[target[n + 1]], target[n + 1], size[target[n + 2]], target[n + 2]
            appender = appender_in(target[n + 3])
            if (appender != "") print "secrets", toplevel, appender
            if (appender != "" && ENVIRON["ON_HOST"] && missing_secret(appender) != "") print "missing", toplevel, missing[appender]
        }
        if (link !~ /\/specialisation\//) {
            base = toplevel
            if (sub(/^\/nix\/var\/nix\/profiles\//, "", link)) print "generation", link, toplevel
        } else if (!paired[base, toplevel]++) print "specialisation", base, toplevel
    }'
}
