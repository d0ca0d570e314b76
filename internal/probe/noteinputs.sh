# Notes the values of the services' inputs around a switch. The host does that by itself, because the guard switches too.
# uses: inputs.sh util/redact/declared.sh

# write_note is an awk program. It keeps the earlier values of each running service, and gives the present one this time. It forgets
# an input that is no longer watched, unless its value has changed or is unknown.
# shellcheck disable=SC2016 # awk's variables
write_note='
BEGIN {
    printf "" > note
    for (path in is_secret) print "before", path, digest[path] > note
    for (input in inputs) if (input in is_watched || input in has_changed || !(input in present)) {
        $0 = input
        last = count[input] + 0
        if (input in is_watched && was[input, last] == present[input] && seen[input, last] !~ /@./) last--
        for (i = 1; i <= last; i++) print $1, running[$1], $2, $3, seen[input, i], was[input, i] > note
        if (input in is_watched) print $1, running[$1], $2, $3, time, present[input] > note
    }
}'

# amend_note is an awk program. It adds the secrets that have changed, and those of the services that have started, with an "@" after
# the time. A changed one comes twice: first the old value, with the date on which the new one became readable. Both tools fill a new
# folder, and then point a link in /run to it, and agenix can also move a file into place. The next activation moves that link again.
# A file that something else has written gets no date.
# shellcheck disable=SC2016 # awk's variables
amend_note='
BEGIN {
    find_declared()
    for (path in before) if (digest[path] != before[path] && digest[path] != "=") {
        command = "exec find $(realpath -e " path ") " run "* -maxdepth 0 -printf \"%C+ %p %l\\n\""
        if ((command | getline) > 0 && path in secrets) arrival[path] = $1
        file = $2
        while ((command | getline) > 0) if (NF == 3 && index(file, $3 "/") == 1) arrival[path] = $1
        close(command)
    }
    for (input in is_watched) {
        $0 = input
        if ($2 != "secret" || was[input, count[input]] == present[input]) continue
        if ($3 in arrival) print $1, running[$1], $2, $3, time "@" arrival[$3], before[$3] >> note
        print $1, running[$1], $2, $3, time "@", present[input] >> note
    }
}'

# note_inputs TIME: call it before a switch that begins at this time of systemd's clock. Without a list, a secret could go unnoticed.
note_inputs() {
    if { [ -s "$watch_list" ] || ! has_secrets; } && (with_inputs "$write_note" "$1"); then
        [ ! -e "$inputs_note.failed" ] || rm -f "$inputs_note.failed"
    else
        true 2>/dev/null >"$inputs_note.failed"
    fi
}

# amend_inputs TIME: call it after a switch or a restart that has ended at this time.
amend_inputs() {
    has_secrets && [ -r "$inputs_note" ] && [ ! -e "$inputs_note.failed" ] || return 0
    (with_inputs "$amend_note" "$1") || true 2>/dev/null >"$inputs_note.failed"
}
