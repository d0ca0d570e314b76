# Prints the notes about a change of the secrets, and the units that they name; see restarts.Facts. It changes nothing, so an answer
# that is lost does no harm.
# uses: folder.sh graph.sh instances.sh late.sh outside.sh remote/command/turn.sh probe/say.sh probe/secrets.sh
# input: secrets_folder
# input: requested - further units to describe
# input: supplied - the services and templates that name a secret which the change has filled in
# global: concerned - the units to describe

# shellcheck disable=SC2086 # lists of names
survey() {
    local waiting
    concerned=$requested
    if [ -e "$secrets_folder" ]; then
        enter there && one_at_a_time && say_notes || return
    fi
    waiting=$(show_units -P Wants deploy-ssh-secrets.target) && say_instances waiting $waiting || return
    concerned="$concerned $instances"
    say_instances supplied $supplied || return
    say_graph before $concerned $instances
}

say_notes() {
    if [ -e ./.old/again ]; then
        say restored yes # The old secrets are back, and so are their owners.
        say_units_of changed ./.old/again
    else
        say_units_of changed ./.old/units
        each_late_secret say_barred || return
    fi
    say_units_of restarted ./.old/restarted
    say_lines ran-at-change ./.old/running
    say_lines failed-before ./.old/failed
    [ ! -e ./.old/failed ] || say has-failed-before yes
    [ ! -e ./.unproven ] || say has-unproven yes
    [ ! -e ./.old/placed ] || say_placed
}

# say_lines FACT FILE
say_lines() {
    local line
    [ ! -e "$2" ] || while read -r line; do
        [ -z "$line" ] || say "$1" "$line"
    done <"$2"
}

# say_units_of FACT FILE: is say_lines for a note whose lines begin with a unit.
say_units_of() {
    local unit rest
    [ ! -e "$2" ] || while read -r unit rest; do
        [ -n "$rest" ] || continue
        say "$1" "$unit $rest"
        concerned="$concerned $unit"
    done <"$2"
}

say_barred() {
    local unit
    for unit in $5; do say barred "$unit"; done
    concerned="$concerned $5"
}

# say_placed: prints the paths of the secrets that we have placed where the host had none, or only an unproven one.
say_placed() {
    local outside file
    outside=$(placed_outside)
    [ -z "$outside" ] || say has-outside yes
    for file in $(grep -sx '[0-9]*' ./.old/placed | xargs -r -n 1 find "$secrets_folder" -maxdepth 1 -inum) $outside; do
        is_listed "$file" "$file" ./.old/placed || continue
        kept_as "$file"
        if [ ! -e "$kept" ] || is_listed "$kept" "$file" ./.unproven; then say filled-in "$file"; fi
    done
}

survey
