# Finds the secrets of sops-nix and agenix, and masks their values before a log leaves the host.
# uses: values.sh
# global: find_declared - for awk programs that need the declared secrets
# global: more_secrets - patterns for further files and folders to mask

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

# read_secrets is an awk function that fills values, and lengths with those of the values that have the same first characters.
# journalctl's JSON has a value with escapes. The modules for home-manager decrypt into a user's runtime folder. Root follows
# no link there, which could lead to all files of the host. The reader uses getline, because awk stops at an argument that it can't read.
read_secrets='
BEGIN { shortest = 6 }
function add_to_table(value,    start) {
    values[value]
    start = substr(value, 1, shortest)
    if (!index(lengths[start], " " length(value) " ")) lengths[start] = lengths[start] " " length(value) " "
}
function remember(value) {
    add_to_table(value)
    if (gsub(/["\\]/, "\\\\&", value) + gsub(/\t/, "\\t", value)) add_to_table(value)
}
function read_secrets(    path, paths, reader, print_all, command, line, seen) {
    has_read = 1
    find_declared()
    for (path in secrets) paths = paths " \047" path "\047"
    reader = "BEGIN { for (i = 1; i < ARGC; i++) { while ((getline line < ARGV[i]) > 0) print line; close(ARGV[i]) } }"
    print_all = " -type f -size -1000k -exec awk \047" reader "\047 {} + 2>/dev/null"
    command = "find -L " run "agenix* " run "secrets*" paths print_all "; exec find " more print_all
    while ((command | getline line) > 0) if (!seen[line]++) add_line("", line)
}'

# hide_secrets is an awk function that returns a line with x in the place of each value. It keeps the length, because the deployer
# follows a log by its bytes. It looks up what is at each place of the line, so its time doesn't depend on the number of values.
# hide_in_bytes is for journalctl's JSON, which has a message with colours as a list of bytes.
hide_secrets='
function hide_secrets(line,    last, at, size, i, done, masked, mask) {
    last = length(line) - shortest + 1
    if (last > 0 && !has_read) read_secrets()
    for (at = 1; at <= last; at++) if (substr(line, at, shortest) in lengths) {
        for (i = split(lengths[substr(line, at, shortest)], size, " "); i > 0; i--) {
            mask = substr(line, at, size[i])
            if (at + length(mask) - 1 <= done || !(mask in values)) continue
            if (at <= done) mask = substr(mask, done - at + 2)
            else masked = masked substr(line, done + 1, at - done - 1)
            gsub(/./, "x", mask)
            masked = masked mask
            done = length(masked)
        }
    }
    return masked substr(line, done + 1)
}
function hide_in_bytes(line,    before, after, count, code, i, plain, masked) {
    if (!match(line, /"MESSAGE":\[[0-9,]+\]/)) return hide_secrets(line)
    before = substr(line, 1, RSTART + 10)
    after = substr(line, RSTART + RLENGTH - 1)
    count = split(substr(line, RSTART + 11, RLENGTH - 12), code, ",")
    for (i = 1; i <= count; i++) plain = plain sprintf("%c", code[i] > 0 ? code[i] + 0 : 1)
    masked = hide_secrets(plain)
    line = hide_secrets(before)
    for (i = 1; i <= count; i++) {
        if (substr(masked, i, 1) == "x" && code[i] >= 10) code[i] = code[i] < 100 ? 88 : 120
        line = line (i > 1 ? "," : "") code[i]
    }
    return line hide_secrets(after)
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
    count = split(text, plain, "\n")
    for (i = 1; i <= count; i++) {
        kept = match(plain[i], /^(warning: the following units failed: .*|[A-Za-z ]+ the following [a-z ]*units: .*|Failed to (start|restart|reload|stop) [^ :]+[.][a-z]+)/) ? RLENGTH : 0
        printf "%s%s%s", substr(plain[i], 1, kept), hide_in_bytes(substr(plain[i], kept + 1)), (i < count ? "\n" : "")
    }
}'

# with_declared PROGRAM [OPTION...]: runs an awk program that can call find_declared.
with_declared() {
    local program="$find_declared$1"
    shift
    LC_ALL=C awk -v current=/run/current-system/ -v run=/run/ -v store=/nix/store/ "$@" "$program"
}

# These patterns are for the folders of the modules for home-manager, on Linux and on macOS.
more_secrets='/run/user/*/agenix.d /run/user/*/secrets.d /var/folders/*/*/T/agenix.d /var/folders/*/*/T/secrets.d'

# include_placed_secrets PATHS: also masks the secrets that deploy-ssh or colmena has placed, for a command that hasn't read them.
include_placed_secrets() {
    more_secrets="$more_secrets /run/deploy-ssh-secrets/* /run/deploy-ssh-secrets/.old/text /run/deploy-ssh-secrets/.watched-*/text /run/keys/* $1"
}

has_secrets() {
    local folder
    for folder in /run/agenix* /run/secrets* $more_secrets; do
        [ ! -e "$folder" ] || return 0
    done
    return 1
}

# with_masks PROGRAM [OPTION...]: runs an awk program that can call hide_secrets.
with_masks() {
    local program="$find_values$read_secrets$hide_secrets$1"
    shift
    with_declared "$program" -v more="$more_secrets" "$@"
}

# mask_secrets 0|1: masks each line of a secret and the values in it. With 1, or for a whole chunk of a log, it drops an unfinished
# last line, which may end in half a secret.
mask_secrets() { with_masks "$mask_text" -v grows="${1:-0}"; }

# mask_each_line: masks each line as soon as it arrives.
# shellcheck disable=SC2016 # an awk program
mask_each_line() { with_masks '{ print hide_in_bytes($0); fflush() }'; }

# mask_lines: does the same, and ends at the mark that end_lines prints.
# shellcheck disable=SC2016 # an awk program
mask_lines() {
    with_masks '{ last = sub(/\004end$/, ""); printf "%s%s", hide_in_bytes($0), (last ? "" : "\n"); fflush() } last { exit }'
}

# end_lines: the spaces fill the buffer of mawk, which reads whole blocks. Only a subshell dies if the reader has gone by then.
end_lines() { (printf '\004end\n%65536s' '') 2>/dev/null; }
