# Finds the stale services: those that have read a secret, a file in /etc or their own unit, which has changed since.
# global: inputs_note - a line "UNIT INVOCATION KIND PATH TIME VALUE" for each input of a service. It has digests, so only root may read it.
inputs_note=/run/deploy-ssh/inputs

# service_inputs is an awk program with three tasks: "list" prints the inputs of the running services, "note" records their values
# before a switch, and "compare" prints those that differ from the record. An input is of one of these kinds:
#   secret  a secret of agenix or sops-nix
#   fixed   a file in /etc that systemd reads for the service when it starts
#   file    another file in /etc, for which a reload is enough
#   unit    the service's own settings
# Each program that it starts handles all services at once, because small hosts pay for every process.
service_inputs='
function quoted(text) {
    gsub(/\047/, "", text)
    return " \047" text "\047"
}
function begins(text, start) { return index(text, start) == 1 }

function list_running(    command, line, word) {
    if (has_listed++) return
    command = "exec find " run "systemd/units -name \"invocation:*.service\" -printf \"%f %l\\n\""
    while ((command | getline line) > 0) if (split(line, word) == 2) running[substr(word[1], 12)] = word[2]
    close(command)
}

# add_paths: notes that a unit or a file names the paths in a line.
function add_paths(owner, line, kind,    word, i) {
    for (i = split(line, word, "[^A-Za-z0-9_.@+*%$/-]+"); i > 0; i--) {
        sub("^[-@+]+", "", word[i])
        sub("^/+", "/", word[i])
        if (word[i] !~ "^/[^%$]+[^/%$]$" || kinds[owner, word[i]] == "fixed") continue
        if (kinds[owner, word[i]] == "") named[owner] = named[owner] " " word[i]
        if (kinds[owner, word[i]] == "" || kind != "indirect") kinds[owner, word[i]] = kind
    }
}

function read_unit(unit,    template, instance) {
    if (unit in settings) return
    settings[unit] = ""
    template = instance = unit
    sub(/@.*[.]/, "@.", template)
    gsub(/^[^@]*@|[.]service$/, "", instance)
    read_unit_file(unit, template, instance)
    if (template != unit) read_unit_file(unit, unit, instance)
    read_unit_file(unit, template ".d/overrides.conf", instance)
    if (template != unit) read_unit_file(unit, unit ".d/overrides.conf", instance)
}

function read_unit_file(unit, file, instance,    line, key, section, continues) {
    file = current "etc/systemd/system/" file
    while ((getline line < file) > 0) {
        if (line ~ /^[#;]/) continue
        if (!continues) key = substr(line, 1, index(line, "=") - 1)
        continues = line ~ /\\$/
        gsub(/%i/, instance, line)
        if (line ~ /^\[/) section = line
        if (line ~ /^(X-RestartIfChanged=false|(X-OnlyManualStart|RefuseManualSt[a-z]+)=(true|yes))/) keeps_running[unit]
        if (line == "X-ReloadIfChanged=true") only_reloads[unit]
        if (key ~ /^ExecStop/) has_stop_command[unit]
        if (key ~ /^(EnvironmentFile|LoadCredential)/) add_paths(unit, line, "fixed")
        if (key ~ /^(ExecStart|Environment$|StandardInput)/) add_paths(unit, line, "file")
        if (key ~ /^(Bind.*Paths|X-Re.*-Triggers)/) add_paths(unit, line, "indirect")
        if (key == "X-Restart-Triggers" || section == "[Service]" && key !~ /^(ExecReload|X-.*|)$/) settings[unit] = settings[unit] line ";"
    }
    close(file)
}

# source_of: where to read a script or a configuration file; empty for other paths, such as the files of a package.
function source_of(path) {
    if (path in secrets || path ~ /[*]/) return ""
    if (begins(path, etc)) return path ~ /(mtab|resolv[.]conf)$/ ? "" : current "etc/" substr(path, length(etc) + 1)
    return begins(path, store) && substr(path, length(store) + 1) !~ "^[^/]*-[0-9]+[.][0-9][^/]*/|/s?bin$" ? path : ""
}

# read_named: reads the files that the given owners name, and those that these name in turn. grep skips folders and binaries.
function read_named(owners, depth,    owner, path, i, files, found, command, line, file) {
    for (owner in owners) for (i = split(named[owner], path); i > 0; i--) {
        file = source_of(path[i])
        if (file == "" || file in is_read || length(files) > 100000) continue
        is_read[file]
        found[file]
        files = files quoted(file)
    }
    if (files == "") return
    command = "exec grep -sHI -d skip -D skip -m 5000 -E \"^#!|(^|[^[:alnum:]])/[a-z]+/\"" files
    while ((command | getline line) > 0) {
        file = substr(line, 1, index(line, ":") - 1)
        line = substr(line, length(file) + 2)
        if (line ~ /^#!/) is_script[file]
        if (line !~ /^[ \t]*#/) add_paths(file, line, file in is_script && depth == 1 ? "file" : "indirect")
        declare_secrets(file, line)
    }
    close(command)
    if (depth < 3) read_named(found, depth + 1)
}

# declare_secrets: a secret can have any path. Those of sops-nix are in its manifest, and those of agenix in its script.
function declare_secrets(file, line,    word, i) {
    if (line ~ /^ *\[ "[^"]*" != "[^"]*" \] && mkdir -p "[$][(]dirname /) {
        split(line, word, "\"")
        secrets[word[2]]
    }
    if (file ~ /-manifest[.]json$/ && line ~ /"sopsFile"/) for (i = split(line, word, /"path": *"/); i > 1; i--)
        secrets[substr(word[i], 1, index(word[i], "\"") - 1)]
}

# collect: adds to inputs what an owner names. A file in /etc counts only if the unit or its own script names it.
function collect(unit, owner, depth,    path, i, kind) {
    if ((unit, owner) in collected && collected[unit, owner] <= depth) return
    collected[unit, owner] = depth
    for (i = split(named[owner], path); i > 0; i--) {
        kind = kinds[owner, path[i]]
        if (path[i] in secrets || begins(path[i], run "agenix/") || begins(path[i], run "secrets/")) {
            inputs[unit " secret " path[i]]
        } else if (source_of(path[i]) != "" || kind == "fixed") {
            if (begins(path[i], etc) && kind != "indirect" && depth < 2) inputs[unit " " kind " " path[i]]
            if (depth < 3) collect(unit, source_of(path[i]), depth + 1)
        }
    }
}

function find_inputs(    unit, owners, line) {
    list_running()
    for (unit in running) {
        read_unit(unit)
        owners[unit]
    }
    while ((getline line < (current "activate")) > 0) {
        declare_secrets("", line)
        if (line ~ /sops-install-secrets/) add_paths("activate", line, "indirect")
    }
    owners["activate"]
    read_named(owners, 1)
    for (unit in running) if (settings[unit] != "") {
        collect(unit, unit, 0)
        if (task == "note") inputs[unit " unit -"]
    }
}

function place_of(kind, path) { return kind == "secret" ? path : current "etc/" substr(path, length(etc) + 1) }

# read_digests: the paths are plain words, so the shell can expand a star. The name /dev/null ends the files of each path.
function read_digests(    input, word, places, count, files, command, line) {
    for (input in inputs) if (split(input, word) && word[2] != "unit" && !(place_of(word[2], word[3]) in digests)) {
        places[++count] = place_of(word[2], word[3])
        digests[places[count]] = "="
        files = files " " places[count] " /dev/null"
    }
    if (files == "") return
    command = "exec sha256sum" files
    for (count = 1; (command | getline line) > 0; ) {
        if (line ~ " /dev/null$") count++
        else digests[places[count]] = digests[places[count]] substr(line, 1, 64)
    }
    if (count == 1) exit 1
    close(command)
}

function value_of(unit, kind, path) {
    read_unit(unit)
    return kind == "unit" ? settings[unit] : digests[place_of(kind, path)]
}

function fact(unit, key,    command, line) {
    if (!is_described[unit]++) {
        command = "exec systemctl show -p ActiveState,SubState,StateChangeTimestampMonotonic,ReloadResult,Before,RequiredBy,BoundBy,ConsistsOf --" quoted(unit)
        while ((command | getline line) > 0) facts[unit, substr(line, 1, index(line, "=") - 1)] = substr(line, index(line, "=") + 1)
        if (close(command)) exit 1
    }
    return facts[unit, key]
}

# is_at_work: a finished job holds nothing, unless it has something to stop, as that of a tunnel has.
function is_at_work(unit, kind) {
    if (fact(unit, "ActiveState") != "active") return 0
    return fact(unit, "SubState") != "exited" || unit in has_stop_command && kind != "unit"
}

# must_stay: whether only a person may restart a unit. systemd would also restart the units that require it, so
# this adds them all to restarted. The deployer knows which of them a login may need.
function must_stay(unit, seen,    dependent, i) {
    if (seen[unit]++ || fact(unit, "ActiveState") != "active") return 0
    restarted = restarted " " unit
    read_unit(unit)
    if (unit in keeps_running || unit in only_reloads || fact(unit, "SubState") == "exited") return 1
    if (fact(unit, "Before") ~ /(^| )network(-pre|-online)?[.]target/) return 1
    for (i = split(fact(unit, "RequiredBy") " " fact(unit, "BoundBy") " " fact(unit, "ConsistsOf"), dependent); i > 0; i--)
        if (must_stay(dependent[i], seen)) return 1
    return 0
}

function print_input(label, unit, kind, path,    seen, mode) {
    restarted = ""
    mode = must_stay(unit, seen) ? "manual" : "automatic"
    print label, unit, kind, path, mode, running[unit] restarted
    fflush()
}

# is_stale: judges a line of the note. A reload is a change of state that leaves the invocation as it is.
function is_stale(line,    word, unit, kind) {
    split(line, word)
    unit = word[1]
    kind = word[3]
    sub(/^[^ ]* [^ ]* [^ ]* [^ ]* [^ ]* /, "", line)
    if (line == value_of(unit, kind, word[4])) return 0
    if (kind == "unit" && (!(unit in keeps_running) || unit in only_reloads)) return 0
    list_running()
    if (!(unit in running) || running[unit] != word[2] || !is_at_work(unit, kind)) return 0
    return kind != "file" || fact(unit, "StateChangeTimestampMonotonic") / 1000 < word[5] + 0 || fact(unit, "ReloadResult") != "success"
}

BEGIN {
    if (task != "compare") find_inputs()
    if (task == "list") {
        for (input in inputs) if (split(input, word) && is_at_work(word[1], word[2])) print_input("input", word[1], word[2], word[3])
        exit
    }
    while ((getline line < note) > 0) if (split(line, word) > 4) {
        input = word[1] " " word[3] " " word[4]
        noted[input] = line
        if (!(input in inputs)) is_gone[input]
        inputs[input]
    }
    close(note)
    read_digests()
    for (input in inputs) {
        split(input, word)
        if (input in noted && is_stale(noted[input])) {
            if (task == "compare") print_input("stale", word[1], word[2], word[3])
            lines = lines noted[input] "\n"
        } else if (!(input in is_gone)) {
            lines = lines word[1] " " running[word[1]] " " word[2] " " word[3] " " time " " value_of(word[1], word[2], word[3]) "\n"
        }
    }
    if (task == "note") printf "%s", lines > note
}'

# read_inputs TASK [TIME]: becomes the program above, so it needs a subshell.
read_inputs() {
    umask 077
    exec timeout 20 awk -v task="$1" -v time="${2:-}" -v note="$inputs_note" \
        -v current=/run/current-system/ -v etc=/etc/ -v run=/run/ -v store=/nix/store/ "$service_inputs" </dev/null 2>/dev/null
}

# note_inputs TIME: records what the services have read, before a switch that begins at this time of systemd's clock. What is
# stale already keeps its older value, so that it is no longer stale when a rollback brings that back.
note_inputs() {
    if (read_inputs note "$1"); then
        [ ! -e "$inputs_note.failed" ] || rm -f "$inputs_note.failed"
    else
        true 2>/dev/null >"$inputs_note.failed"
    fi
}

# say_stale: prints "stale UNIT KIND PATH manual|automatic INVOCATION RESTARTED..." for each input that has changed.
say_stale() {
    [ ! -e "$inputs_note.failed" ] || echo stale-unread yes
    [ ! -r "$inputs_note" ] || (read_inputs compare) || echo stale-unread yes
}
