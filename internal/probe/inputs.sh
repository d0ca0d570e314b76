# Reads the values of the secrets and files that services name. The deployer says which those are, and judges what has changed.
# uses: systems.sh util/redact/declared.sh
# global: watch_list - the deployer's list: a line "system TOPLEVEL", and then "UNIT KIND PATH [SETTINGS]" for each host.Watched
# global: inputs_note - a line "UNIT INVOCATION KIND PATH TIME VALUE" for each value that an input has had during that start of its
#   service, and "before PATH VALUE" for each secret at the last switch. It has digests, so only root may read it.
# global: missing_secrets - set by find_missing_secrets
watch_list=/run/deploy-ssh/watched
inputs_note=/run/deploy-ssh/inputs

# read_values is the start of an awk program. An input is "UNIT KIND PATH", and it fills these:
#   running, started   the invocation and the date of each running service
#   is_watched         the inputs that the list has for them; users has "UNIT PATH" for the secrets of all services
#   count, seen, was   how many values the note has for an input, and the time and the value of each
#   before, digest     the value of each secret before the last switch, and the present one of each place; that of no file is "="
#   present            the present value of each input. That of a unit is unknown if the list lacks the running system
# It starts two programs for all services together, because small hosts pay for every process.
# shellcheck disable=SC2016 # awk's variables
read_values='
function place(input,    word) {
    split(input, word)
    return word[2] == "secret" ? word[3] : current "etc/" substr(word[3], length(etc) + 1)
}
BEGIN {
    command = "exec find " run "systemd/units -name \"invocation:*.service\" -printf \"%f %l %T+\\n\""
    while ((command | getline) > 0) {
        running[substr($1, 12)] = $2
        started[substr($1, 12)] = $3
    }

    # After a switch by another tool, the lists of the other systems are the best that we have.
    while ((getline < list) > 0) if ($1 == "system") {
        is_listed[section = $2]
    } else {
        row[++rows] = $0
        system_of[rows] = section
    }
    for (i = 1; i <= rows; i++) {
        $0 = row[i]
        if (system_of[i] != toplevel && (toplevel in is_listed || $2 == "unit")) continue
        if ($2 == "secret") users[$1 " " $3]
        if ($2 == "secret" && $3 !~ /%/) digest[$3] = is_secret[$3] = "="
        name = $1
        prefix = name ~ /@[.]service$/ ? substr(name, 1, length(name) - 8) : ""
        for (unit in running) if (unit == name || prefix != "" && index(unit, prefix) == 1) {
            $0 = row[i]
            if (prefix != "") gsub(/%i/, substr(unit, length(prefix) + 1, length(unit) - length(prefix) - 8))
            is_watched[input = unit " " $2 " " $3]
            if ($2 == "secret") is_secret[$3]
            if ($2 == "unit") present[input] = substr($0, length($1 $2 $3) + 4)
        }
    }

    while ((getline < note) > 0) if ($1 == "before") {
        before[$2] = $3
        digest[$2] = "="
    } else if ($1 == "was-stale") {
        was_stale[$2]
    } else if ($1 in running && running[$1] == $2) {
        input = $1 " " $3 " " $4
        seen[input, ++count[input]] = $5
        was[input, count[input]] = substr($0, length($1 $2 $3 $4 $5) + 6)
    }
    close(note)

    for (input in is_watched) inputs[input]
    for (input in count) inputs[input]
    for (input in inputs) if (input !~ / unit -$/) digest[place(input)] = "="
    # The paths are plain words, so the shell can expand a star. The name /dev/null ends the files of each path.
    for (path in digest) {
        places[++last] = path
        files = files " " path " /dev/null"
    }
    command = "exec sha256sum" files
    i = 1
    if (last) while ((command | getline) > 0) {
        if ($2 == "/dev/null") i++
        else digest[places[i]] = digest[places[i]] substr($0, 1, 64)
    }
    if (i <= last) exit 1
    for (input in inputs) if (input !~ / unit -$/) present[input] = digest[place(input)]
    for (input in present) if (input in count) for (i = 1; i <= count[input]; i++) if (was[input, i] != present[input]) has_changed[input]
}'

# with_inputs PROGRAM [TIME]: becomes an awk program that goes on from read_values, so it needs a subshell.
with_inputs() {
    umask 077
    export TZ=UTC
    resolve /run/current-system
    exec timeout 100 awk -v time="${2:-}" -v note="$inputs_note" -v list="$watch_list" -v toplevel="$resolved" \
        -v current=/run/current-system/ -v etc=/etc/ -v run=/run/ -v store=/nix/store/ "$find_declared$read_values$1" </dev/null 2>/dev/null
}

# find_missing_secrets: sets $missing_secrets to those that the running system declares for sops-nix or agenix, and lacks, one a line.
find_missing_secrets() {
    local declared path
    missing_secrets=
    declared=$(with_declared 'BEGIN { find_declared(); for (path in secrets) print path }')
    [ -n "$declared" ] || return 0
    missing_secrets=$(printf '%s\n' "$declared" | while read -r path; do [ -e "$path" ] || printf '%s\n' "$path"; done)
}

lacks_secrets() { find_missing_secrets && [ -n "$missing_secrets" ]; }
