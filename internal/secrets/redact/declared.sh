# Finds the secrets of sops-nix and agenix, and masks their values before a log leaves the host.
# global: find_declared - for awk programs that need the declared secrets

# find_declared is an awk function that fills secrets and reload_units. Those of sops-nix are in its manifests, and those of
# agenix in its script (modules/age.nix). The activation script or a unit installs them.
# shellcheck disable=SC2016 # patterns
find_declared='
function read_declared(file,    line, word, i, path) {
    while ((getline line < file) > 0) {
        if (line ~ /^ *\[ "\/[^"$]*" != "\/[^"$]*" \] && mkdir -p / && split(line, word, "\"")) secrets[word[2]]
        if (file ~ /agenix-install-secrets[.]service$/ && line ~ /^ExecStart=/ && match(line, store "[^ ]*")) read_declared(substr(line, RSTART, RLENGTH))
        if (file !~ /[.]json$/ && (file line) ~ /sops-install-secrets/ && match(line, store "[^ ]*-manifest(-for-users)?[.]json")) read_declared(substr(line, RSTART, RLENGTH))
        if (file ~ /[.]json$/) for (i = split(line, word, /"path": *"/); i > 1; i--) {
            path = substr(word[i], 1, index(word[i], "\"") - 1)
            secrets[path]
            if (match(word[i], /"reloadUnits":[^]]*/)) reload_units[path] = substr(word[i], RSTART, RLENGTH)
        }
    }
    close(file)
}
function find_declared(    installers, i) {
    read_declared(current "activate")
    for (i = split("agenix-install-secrets sops-install-secrets sops-install-secrets-for-users", installers); i > 0; i--)
        read_declared(current "etc/systemd/system/" installers[i] ".service")
}'

# hide_secrets is an awk function that copies text to masked. It keeps the length, because the deployer follows a log by its bytes.
# journalctl's JSON has a value with escapes, or as a list of bytes if its message has colours.
hide_secrets='
function add_mask(value,    mask) {
    mask = value
    gsub(/./, "x", mask)
    masks[value] = mask
}
function add_value(value,    i, code, codes, mask) {
    gsub(/^[ \t]+|[ \t\r]+$/, "", value)
    if (length(value) < 8) return
    add_mask(value)
    if (value ~ /^["\047].*["\047]$/) add_value(substr(value, 2, length(value) - 2))
    if (has_bytes) for (i = 1; i <= length(value); i++) {
        codes = codes "," (code = index(bytes, substr(value, i, 1)))
        mask = mask "," (code < 10 ? code : code < 100 ? 88 : 120)
    }
    if (has_bytes) masks[substr(codes, 2)] = substr(mask, 2)
    if (gsub(/["\\]/, "\\\\&", value) + gsub(/\t/, "\\t", value)) add_mask(value)
}
function read_secrets(    i, path, command, line) {
    has_bytes = index(text, "\"MESSAGE\":[")
    for (i = 1; i < 256; i++) bytes = bytes sprintf("%c", i)
    find_declared()
    for (path in secrets) command = command " \047" path "\047"
    command = "exec find -L " run "agenix* " run "secrets*" command " -type f -size -1000k -exec awk 1 {} + 2>/dev/null"
    while ((command | getline line) > 0) if (!seen[line]++) for (add_value(line); sub(/^[^=]*=/, "", line); add_value(line))
        if (match(line, /[ ;&]/)) add_value(substr(line, 1, RSTART - 1))
}
function hide_secrets(    value, at, found) {
    if (bytes == "") read_secrets()
    masked = text
    for (value in masks) for (at = 0; (found = index(substr(text, at + 1), value)); at += found)
        masked = substr(masked, 1, at + found - 1) masks[value] substr(masked, at + found + length(value))
}'

# mask_text is an awk program. The names of units in the switch's messages stay, because the deployer judges by them, and an
# environment file often has its service's name as a value.
mask_text='
BEGIN {
    RS = "\001"
    while ((getline line) > 0) text = text (parts++ ? RS : "") line
    RS = "\n"
    if ((grows || length(text) == 65536) && match(text, /.*\n/)) text = substr(text, 1, RLENGTH)
    else if (grows && length(text) < 65536) text = ""
    if (text == "") exit
    hide_secrets()
    split(text, plain, "\n")
    count = split(masked, lines, "\n")
    for (i = 1; i <= count; i++) {
        kept = match(plain[i], /^(warning: the following units failed: .*|[A-Za-z ]+ the following [a-z ]*units: .*|Failed to (start|restart|reload|stop) [^ :]+[.][a-z]+)/) ? RLENGTH : 0
        printf "%s%s%s", substr(plain[i], 1, kept), substr(lines[i], kept + 1), (i < count ? "\n" : "")
    }
}'

# with_declared PROGRAM [OPTION...]: runs an awk program that can call find_declared.
with_declared() {
    local program="$find_declared$1"
    shift
    LC_ALL=C awk -v current=/run/current-system/ -v run=/run/ -v store=/nix/store/ "$@" "$program"
}

has_secrets() { set -- /run/agenix* /run/secrets* && { [ -e "$1" ] || [ -e "$2" ]; }; }

# mask_secrets 0|1: masks each line of a secret and each value after "=", from eight characters on. With 1, or for a whole chunk of a
# log, it drops an unfinished last line, which may end in half a secret.
mask_secrets() { with_declared "$hide_secrets$mask_text" -v grows="${1:-0}"; }

# mask_lines: masks each line as soon as it arrives. It also ends at the mark that end_lines prints.
# shellcheck disable=SC2016 # an awk program
mask_lines() {
    with_declared "$hide_secrets"'{ last = sub(/\004end$/, ""); text = $0; hide_secrets(); printf "%s%s", masked, (last ? "" : "\n"); fflush() } last { exit }'
}

# end_lines: the spaces fill the buffer of mawk, which reads whole blocks. Only a subshell dies if the reader has gone by then.
end_lines() { (printf '\004end\n%65536s' '') 2>/dev/null; }
