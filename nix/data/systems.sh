# Functions that read the units of a NixOS system.

running=/run/current-system

# unit_text SYSTEM UNIT...: prints their files and drop-ins.
unit_text() {
    local units="$1/etc/systemd/system" unit file
    shift
    for unit; do
        for file in "$units/$unit" "$units/$unit.d"/*.conf; do
            [ ! -f "$file" ] || sed 's/^[[:space:]]*//' "$file"
        done
    done
}

# unit_words KEY SYSTEM UNIT...: prints the words of a setting, each on a line.
unit_words() {
    local key="$1"
    shift
    unit_text "$@" | sed -n "s/^$key=//p" | tr -d '"' | tr -s ' ' '\n'
}

# unit_and_files SYSTEM UNIT...: prints the units, and the scripts and settings in the store that they name.
unit_and_files() {
    local file
    unit_text "$@"
    for file in $(unit_text "$@" | grep -o '/nix/store/[[:alnum:]+._/-]*' | sort -u); do
        [ ! -f "$file" ] || grep -I '' "$file" || :
    done
}
