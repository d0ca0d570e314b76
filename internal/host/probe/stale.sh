# Finds the stale services: those that have read a secret, a file in /etc or their own unit, which has changed since.
# uses: carriers.sh secrets/redact/declared.sh
# global: inputs_note - a line "UNIT INVOCATION KIND PATH TIME VALUE" for each input of a service, "before PATH VALUE" for each secret,
#   and "was-stale UNIT" for each service that was stale already. It has digests, so only root may read it.
inputs_note=/run/deploy-ssh/inputs

# service_inputs is an awk program with four tasks: "list" prints the inputs of the running services, "note" records their values
# before a switch, "amend" adds the secrets that services have read too early during the switch, and "compare" prints the inputs that
# differ from the record. An input is of one of these kinds:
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
    command = "exec find " run "systemd/units -name \"invocation:*.service\" -printf \"%f %l %T+\\n\""
    while ((command | getline line) > 0) if (split(line, word) == 3) {
        running[substr(word[1], 12)] = word[2]
        started_at[substr(word[1], 12)] = word[3]
    }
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
        if (key ~ /^(EnvironmentFile|LoadCredential|StandardInput|Bind.*Paths)/) add_paths("systemd " unit, line, "fixed")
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
    }
    close(command)
    if (depth < 3) read_named(found, depth + 1)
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

function find_inputs(    unit, owners) {
    list_running()
    for (unit in running) {
        read_unit(unit)
        owners[unit]
    }
    find_declared()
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

# ask: adds a unit to the next question to systemd.
function ask(unit) { if (!is_asked[unit]++) asked[++asked_count] = unit }

function dependents_of(unit, dependent) { return split(fact(unit, "RequiredBy") " " fact(unit, "BoundBy") " " fact(unit, "ConsistsOf"), dependent) }

# describe_asked: asks that question, and prepares the next one, about the dependents.
function describe_asked(    first, command, n, line, dependent, i) {
    first = described_count + 1
    described_count = asked_count
    command = "exec timeout 60 systemctl show -p ActiveState,SubState,StateChangeTimestampMonotonic,ReloadResult,Before,RequiredBy,BoundBy,ConsistsOf"
    command = command ",WantedBy,TriggeredBy,Restart,After,ActiveEnterTimestampMonotonic --"
    for (n = first; n <= described_count; n++) {
        command = command quoted(asked[n])
        is_described[asked[n]]
    }
    for (n = first; (command | getline line) > 0; ) {
        if (line == "") n++
        else facts[asked[n], substr(line, 1, index(line, "=") - 1)] = substr(line, index(line, "=") + 1)
    }
    if (close(command) || n < described_count) is_unanswered = 1
    for (n = first; n <= described_count; n++) for (i = dependents_of(asked[n], dependent); i > 0; i--) ask(dependent[i])
}

function fact(unit, key) {
    ask(unit)
    if (!(unit in is_described) && !is_unanswered) describe_asked()
    return facts[unit, key]
}

# is_at_work: a finished job may have passed a secret on. It holds no file, unless it has something to stop, as that of a tunnel has.
function is_at_work(unit, kind) {
    if (unit ~ /@[0-9]+[-.]/ && fact(unit, "TriggeredBy") ~ /[.]socket/) return 0 # A restart would cut its connection.
    if (fact(unit, "ActiveState") != "active") return 0
    return fact(unit, "SubState") != "exited" || kind == "secret" || unit in has_stop_command && kind != "unit"
}

# own_obstacle: says why only a person may restart a unit; see host.Obstacle. A daemon may have a timer too.
function own_obstacle(unit,    is_daemon) {
    read_unit(unit)
    is_daemon = fact(unit, "Restart") == "always" || fact(unit, "WantedBy") ~ /multi-user[.]target/
    if (fact(unit, "Before") ~ /(^| )network(-pre|-online)?[.]target/) return "login"
    if (fact(unit, "SubState") == "exited") return "finished"
    if (unit in lacks_secret) return "missing"
    if (fact(unit, "TriggeredBy") ~ /[.]timer/ && !is_daemon) return "timer"
    return unit in keeps_running || unit in only_reloads ? "forbidden" : ""
}

# obstacle: systemd would also restart the units that require a unit, so this adds them to restarted, up to the first one with
# an obstacle. The deployer knows which of them a login may need.
function obstacle(unit, seen,    found, dependent, i) {
    if (seen[unit]++) return ""
    restarted = restarted " " unit
    found = own_obstacle(unit)
    for (i = dependents_of(unit, dependent); i > 0 && found == ""; i--)
        if (fact(dependent[i], "ActiveState") ~ /^activ/) found = obstacle(dependent[i], seen)
    return found
}

# rank: a unit has a higher one than the described units that start after it.
function rank(unit,    later, i) {
    if (unit in ranks) return ranks[unit]
    ranks[unit] = 0
    for (i = split(facts[unit, "Before"], later); i > 0; i--) if (rank(later[i]) >= ranks[unit]) ranks[unit] = ranks[later[i]] + 1
    return ranks[unit]
}

# print_inputs: prints a line for each of the chosen inputs; see host.ParseInput.
function print_inputs(label, chosen,    input, word, seen, found, affected) {
    for (input in chosen) if (split(input, word)) ask(word[1])
    for (input in chosen) if (split(input, word)) {
        split("", seen)
        restarted = ""
        found[input] = obstacle(word[1], seen)
        affected[input] = restarted
    }
    for (input in chosen) if (split(input, word)) {
        if (word[2] == "secret" && !is_read_by_systemd(word[1], word[3])) word[2] = "reloadable-secret"
        if (is_unanswered) found[input] = "unanswered"
        print label, word[1], word[2], word[3], (found[input] == "" ? "-" : found[input]), running[word[1]], rank(word[1]) affected[input]
    }
}

function is_read_by_systemd(unit, path) { return kinds["systemd " unit, path] != "" }

# is_outdated: whether the value in a line of the note has changed while its service kept running. It also fills changed_secrets.
# A secret that is missing has not been rotated, and its service may not start again.
function is_outdated(line,    word, is_missing) {
    split(line, word)
    sub(/^[^ ]* [^ ]* [^ ]* [^ ]* [^ ]* /, "", line)
    if (line == value_of(word[1], word[3], word[4])) return 0
    is_missing = word[3] == "secret" && digests[word[4]] == "="
    if (word[3] == "secret" && !is_missing) changed_secrets[word[4]]
    if (word[3] == "unit" && (!(word[1] in keeps_running) || word[1] in only_reloads)) return 0
    list_running()
    if (!(word[1] in running) || running[word[1]] != word[2]) return 0
    if (is_missing) lacks_secret[word[1]] = is_lost[word[1] " secret " word[4]] = 1
    return !is_missing
}

# is_stale: judges such a line. Its TIME can end in "@" and the date on which the new value arrived.
function is_stale(line,    word, since) {
    split(line, word)
    if (!is_at_work(word[1], word[3])) return is_unanswered
    split(word[5], since, "@")
    if (!has_reloaded(word[1], word[3], word[4], since[1])) return 1
    return since[2] != "" && reload_date(word[1]) <= since[2]
}

# has_reloaded: whether a reload can renew the input, and one has succeeded since that time. A reload is a change of state that
# leaves the service active.
function has_reloaded(unit, kind, path, since,    may_reload, changed_at) {
    may_reload = kind == "file" || index(reload_units[path], "\"" unit "\"") && !is_read_by_systemd(unit, path)
    if (!may_reload || fact(unit, "ReloadResult") != "success") return 0
    changed_at = fact(unit, "StateChangeTimestampMonotonic") + 0
    return changed_at / 1000 >= since + 0 && changed_at > fact(unit, "ActiveEnterTimestampMonotonic") + 0
}

# reload_date: when the last reload began, in the format of find. Without ExecReload, systemd only tells when it ended.
function reload_date(unit,    command, line, stamp, earliest) {
    command = "exec timeout 60 systemctl show --timestamp=us -p ExecReload,StateChangeTimestamp --" quoted(unit)
    while ((command | getline line) > 0) if (sub(/^StateChangeTimestamp=|.* start_time=[[]/, "", line) && split(line, stamp) > 2)
        if (stamp[2] ~ /^[0-9]/ && (earliest == "" || stamp[2] "+" stamp[3] < earliest)) earliest = stamp[2] "+" stamp[3]
    close(command)
    return earliest
}

# arrival_date: when the present value of a secret became readable. Both tools fill a new folder, and then point a link in /run
# to it. agenix can also move a file into place. For a file that something else has written, the date is empty.
function arrival_date(path,    command, line, file, link, stamp) {
    command = "exec find $(realpath -e " path ") " run "* -maxdepth 0 -printf \"%C+ %p %l\\n\""
    if ((command | getline line) > 0 && split(line, file) && path in secrets) stamp = file[1]
    while ((command | getline line) > 0) if (split(line, link) == 3 && begins(file[2], link[3] "/")) stamp = link[1]
    close(command)
    return stamp
}

# has_read_early: whether a service has started or reloaded during the switch, but before the new value arrived. The dates of
# files advance in ticks of some milliseconds, so only an ordering can decide a tie.
function has_read_early(unit, path, arrival,    old, stamp) {
    split(noted[unit " secret " path], old)
    if (has_reloaded(unit, "secret", path, old[5])) stamp = reload_date(unit)
    else if (running[unit] != old[2]) stamp = started_at[unit]
    else return 0
    return stamp < arrival || stamp == arrival && fact(unit, "After") !~ installer
}

# amend_note: notes the secrets of the services that have started since the note, so that they become stale whoever rotates these.
# One that has read too early has the value from before the switch. The next activation would hide that, by moving the link again.
function amend_note(    path, arrivals, input, word, old) {
    split("", inputs)
    find_inputs()
    read_digests()
    for (path in changed_secrets) arrivals[path] = arrival_date(path)
    for (input in inputs) if (split(input, word) && word[2] == "secret" && word[1] !~ installer) {
        path = word[3]
        split(noted[input], old)
        if (path in arrivals && has_read_early(word[1], path, arrivals[path])) print word[1], running[word[1]], "secret", path, time "@" arrivals[path], before[path] >> note
        else if (running[word[1]] != old[2]) print word[1], running[word[1]], "secret", path, time, digests[path] >> note
    }
}

# add_failed: has find_inputs read the failed services too.
function add_failed(    command, line, word) {
    command = "exec timeout 20 systemctl list-units --state=failed,activating --plain --no-legend --full"
    while ((command | getline line) > 0) if (split(line, word) && !(word[1] in running)) running[word[1]] = "-"
    close(command)
}

# find_sharers: finds the other services that name the secret of a stale one. A password often comes in two files, so a changed
# secret of their own counts too, if they start after the stale service.
function find_sharers(    input, word, later, i, awaited, path) {
    for (input in stale) if (split(input, word) && word[2] == "secret")
        for (i = split(facts[word[1], "Before"], later); i > 0; i--) awaited[later[i]] = awaited[later[i]] " " word[3]
    for (input in inputs) if (split(input, word) && word[3] in changed_secrets && !(input in outdated))
        for (i = split(word[3] awaited[word[1]], path); i > 0; i--) sharers[word[1] " secret " path[i]]
}

# write_note: a secret stays in the note when its service is down, so that a later switch can tell whether it has changed.
function write_note(    input, word) {
    printf "" > note
    for (input in inputs) if (split(input, word)) {
        if (word[2] == "secret") print "before", word[3], digests[word[3]] > note
        if (input in stale) print "was-stale", word[1] > note
        if (input in stale || input in is_lost) print noted[input] > note
        else if (!(input in is_gone)) print word[1], running[word[1]], word[2], word[3], time, value_of(word[1], word[2], word[3]) > note
        else if (word[2] == "secret") print word[1], "gone", word[2], word[3], time, value_of(word[1], word[2], word[3]) > note
    }
}

BEGIN {
    installer = "(sops|agenix)-install-secrets"
    if (task == "list" || task == "note") find_inputs()
    if (task == "list") {
        for (input in inputs) if (split(input, word)) ask(word[1])
        for (input in inputs) if (split(input, word) && is_at_work(word[1], word[2])) listed[input]
        print_inputs("input", listed)
        exit is_unanswered
    }
    while ((getline line < note) > 0) if (split(line, word) > 4) {
        input = word[1] " " word[3] " " word[4]
        noted[input] = line
        if (!(input in inputs)) is_gone[input]
        inputs[input]
    } else if (word[1] == "before") before[word[2]] = word[3]
    else was_stale = was_stale line "\n"
    close(note)
    read_digests()
    for (path in before) if (digests[path] != before[path] && digests[path] != "=") changed_secrets[path]
    if (task == "amend") {
        amend_note()
        exit is_unanswered
    }
    for (input in noted) if (split(input, word) && is_outdated(noted[input])) {
        outdated[input]
        ask(word[1])
        if (word[2] == "secret") has_old_secret = 1
    }
    if (task == "compare" && has_old_secret) {
        split("", inputs)
        add_failed()
        find_inputs()
    }
    for (input in outdated) if (is_stale(noted[input])) stale[input]
    if (task == "note") {
        write_note()
        exit
    }
    for (input in stale) if (!has_stale++) printf "%s", was_stale
    print_inputs("stale", stale)
    if (has_old_secret) find_sharers()
    print_inputs("secret-sharer", sharers)
    exit is_unanswered
}'

# read_inputs TASK [TIME]: becomes the program above, so it needs a subshell.
read_inputs() {
    umask 077
    export TZ=UTC
    exec timeout 100 awk -v task="$1" -v time="${2:-}" -v note="$inputs_note" \
        -v current=/run/current-system/ -v etc=/etc/ -v run=/run/ -v store=/nix/store/ "$find_declared$service_inputs" </dev/null 2>/dev/null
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

# amend_inputs TIME: call it after a switch or a restart that has ended at this time. Where a unit installs the secrets, sops-nix restarts
# services before it moves its link (installSecrets in its main.go), and no service waits for agenix.
amend_inputs() {
    has_secrets || return 0
    [ ! -r "$inputs_note" ] || [ -e "$inputs_note.failed" ] || (read_inputs amend "$1") || true 2>/dev/null >"$inputs_note.failed"
}

# missing_secrets: prints those that the running system declares for sops-nix or agenix, and lacks.
missing_secrets() {
    local path
    with_declared 'BEGIN { find_declared(); for (path in secrets) print path }' | while read -r path; do [ -e "$path" ] || printf '%s\n' "$path"; done
}

# say_stale: prints the missing secrets, the inputs that have changed, and the services that share such a secret. agenix's unit
# succeeds unless its last secret fails, so only its journal has the cause.
say_stale() {
    local found
    found=$(missing_secrets)
    if [ -n "$found" ]; then
        printf '%s\n' "$found" | sort | sed 's/^/undecrypted /'
        [ ! -L /run/systemd/units/invocation:agenix-install-secrets.service ] ||
            timeout 10 journalctl -b -q -o cat -u agenix-install-secrets 2>/dev/null | grep -E '^(age: error|Error): ' | sed -n '$s/^/age-error /p'
    fi
    [ ! -e "$inputs_note.failed" ] || echo stale-unread yes
    [ -r "$inputs_note" ] || return 0
    found=$(read_inputs compare) || echo stale-unread yes
    [ -z "$found" ] || { say_carriers | sort -u && printf '%s\n' "$found"; }
}
