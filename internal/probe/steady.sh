# Waits until services have shown whether they work.
# uses: say.sh systems.sh specialisations.sh restarts.sh exits.sh units.sh users.sh notes.sh journal.sh filter.sh
# optional: toplevel scope excused - see await_steady
# optional: settle - how many milliseconds a service must run that says nothing about itself
# global: states lives exits unread looked_at - set by look
# global: failing - set by find_failing
# global: at - set by uptime and unit_clock
# global: rested - the milliseconds that rest has slept
# global: pending - what exec_unsteady has printed last for await_steady
# global: awaited - the services that await_steady has waited for

# unsteady is an awk program. It reads read_states and prints the services that have not shown yet
# whether they work, each as "MILLISECONDS UNIT WHY": it may be steady after that time. It gets
#   NOW      when the reading began, by unit_clock. A later time would count a slow answer as the uptime of services
#   SETTLE   how many milliseconds a service must stay as it is that says nothing about itself
#   BEFORE   a note of baseline: those that had failed before need no time after a restart by systemd
#   LIVES    what read_lives has found
#   EXITS    what clean_exits has printed
#   BEGAN    when the wait for services began, by the clock of NOW; empty outside of that wait
unsteady='
BEGIN {
    while ((getline line < ENVIRON["BEFORE"]) > 0) if (line !~ / /) failed[line]
    for (i = split(ENVIRON["LIVES"], lines, "\n"); i > 0; i--) if (split(lines[i], word, " ") > 2) lives[word[1], word[2]] = lines[i]
    for (i = split(ENVIRON["EXITS"], word); i > 0; i -= 2) exits[word[i - 1]] = word[i]
}
{
    units[NR] = $1
    for (i = 2; i <= NF; i++) {
        sign = index($i, "=") # A list goes on in the next word.
        if (sign) key = substr($i, 1, sign - 1)
        properties[$1, key] = properties[$1, key] " " substr($i, sign + 1)
    }
}
function is(unit, key) { return substr(properties[unit, key], 2) }
function when(unit, key) { return int(is(unit, key) / 1000) }

# watched: whether we watch a unit. Users and connections start services, too, and so do we. Nothing wants ours or
# those of connections, which systemd numbers.
function watched(unit) {
    if (unit !~ /\.service$/ || unit ~ /^(user|user-runtime-dir)@/ || is(unit, "Transient") == "yes") return 0
    if (is(unit, "WantedBy") != "" || is(unit, "RequiredBy") != "") return 1
    return unit !~ /^deploy-ssh-/ && !(unit ~ /@[0-9]+[-.]/ && is(unit, "TriggeredBy") ~ /\.socket/)
}

# silent: whether an active service has not said that it is ready. One that sets up the network says so
# before the addresses have changed. With NotifyAccess=all another process may say it, as podman does before its container runs.
# A NixOS container says it as soon as its own services have been started.
function silent(unit) {
    if (is(unit, "Type") == "oneshot") return 0
    if (is(unit, "NotifyAccess") == "all" || unit ~ /^container@/) return 1
    return is(unit, "Type") ~ /^(simple|exec|idle|forking)$/ || is(unit, "Before") ~ /(^| )network(-pre|-online)?[.]target( |$)/
}

# starting: whether a service is not up yet. systemd has no start time of its main process during ExecStartPre. A oneshot is
# up when that process runs.
function starting(unit) {
    return is(unit, "SubState") ~ (is(unit, "Type") == "oneshot" ? "^(condition|start-pre)" : "^(condition|start)")
}

# proof: how long a service must stay up after a restart by systemd; 0 without such a restart. It must outlive its earlier
# runs. One of more than 30 s counts only between two restarts that systemd still counts: a single crash is no loop.
function proof(unit,    restarts, run, count, life, i, most) {
    restarts = is(unit, "NRestarts") + 0
    run = unit SUBSEP is(unit, "InvocationID")
    if (is(unit, "Type") != "oneshot" && is(unit, "ActiveState") == "active" && run in lives) count = split(lives[run], life, " ")
    if (!restarts && !count) return 0
    most = settle > 10000 ? settle : 10000
    for (i = count; i > 2; i--) if ((life[i] <= 30000 || count - i < restarts - 1) && life[i] + 5000 > most) most = life[i] + 5000
    return most
}

# second_proof: the same for a service that secondstart.sh starts again.
function second_proof(unit,    life) {
    life = when(unit, "ExecMainExitTimestampMonotonic") - when(unit, "ExecMainStartTimestampMonotonic")
    return life > 5000 && life <= 30000 ? life + 5000 : 10000
}

# up_since: a run is counted from the moment at which the service was ready, if it has earlier ones to outlive.
function up_since(unit) {
    if (starting(unit)) return now
    return when(unit, (unit SUBSEP is(unit, "InvocationID")) in lives ? "ActiveEnterTimestampMonotonic" : "ExecMainStartTimestampMonotonic")
}

# restart_delay: the milliseconds between the end of a service and its restart. systemctl prints a span such as "1min 5s".
function restart_delay(unit,    part, i, total) {
    for (i = split(is(unit, is(unit, "RestartUSecNext") != "" ? "RestartUSecNext" : "RestartUSec"), part, " "); i > 0; i--) {
        if (part[i] ~ /[0-9]us$/) continue
        total += part[i] ~ /ms$/ ? part[i] + 0 : part[i] ~ /[0-9]s$/ ? part[i] * 1000 : part[i] ~ /min$/ ? part[i] * 60000 : 3600000
    }
    return int(total)
}

# too_late: whether something has happened so long after the wait began that it no longer prolongs the wait.
function too_late(time, allowance) { return ENVIRON["BEGAN"] != "" && time > ENVIRON["BEGAN"] + settle + allowance }

function unsteady(unit, since, patience, why) {
    if (since > now) since = now
    if (since + patience > now) print since + patience - now, unit, why
}

END {
    now = ENVIRON["NOW"] + 0
    settle = ENVIRON["SETTLE"] + 0
    # A service can fail because another one that it needs has been away.
    for (n = 1; n <= NR; n++) {
        unit = units[n]
        started = when(unit, "ExecMainStartTimestampMonotonic")
        if (!watched(unit) || is(unit, "Type") == "oneshot" || started + settle <= now) continue
        count = split(is(unit, "WantedBy") " " is(unit, "RequiredBy") " " is(unit, "BoundBy") " " is(unit, "UpheldBy"), needy, " ")
        for (i = 1; i <= count; i++) if (started > shaken[needy[i]]) shaken[needy[i]] = started
    }
    for (n = 1; n <= NR; n++) {
        unit = units[n]
        state = is(unit, "ActiveState")
        if (!watched(unit) || state == "inactive" || state == "failed") continue
        has_failed = is(unit, "Result") != ""
        exit_kind = has_failed ? "" : exits[unit]
        if (exit_kind == "worker") continue
        since = when(unit, "StateChangeTimestampMonotonic")
        pauses = is(unit, "SubState") ~ /^auto-restart/
        # A series of retries gets half a minute, and the job of a timer only its first run.
        if (too_late(proof(unit) && !pauses ? since - restart_delay(unit) : since, is(unit, "TriggeredBy") ~ /[.]timer/ ? 0 : 30000)) continue
        if (unit in failed && (pauses || proof(unit))) continue
        if (pauses && (has_failed || exit_kind != "")) {
            due = since + restart_delay(unit) - now
            if (due <= 60000 || restart_delay(unit) <= 60000) print (due > 0 ? due : 0) + 1000, unit, (exit_kind ~ /^exited/ ? "exited" : "due")
            else if (exit_kind ~ /^(exiting|exited-early)$/ && ENVIRON["BEGAN"] == "") print due, unit, "crashed" # Nobody waits that long.
            else if (has_failed && ENVIRON["BEGAN"] == "" && is(unit, "TriggeredBy") !~ /[.]timer/) print second_proof(unit), unit, "waits"
            continue
        }
        if (shaken[unit] > since) since = shaken[unit]
        if (proof(unit)) unsteady(unit, up_since(unit), proof(unit), exit_kind ~ /^exited/ ? "exited" : "restarted")
        if (state == "deactivating" && has_failed && !(unit in failed)) print 1000, unit, "crashed"
        else if (state != "active" && since + settle > now) print 1000, unit, state # It may be ready at any moment.
        if (state == "active" && silent(unit)) unsteady(unit, since, settle, "silent")
    }
}'

# states is what read_states has found last; empty when it must be read anew. The functions below share it, lives and exits.
states='' lives='' exits=''
look() {
    unit_clock
    looked_at=$at
    read_lives
    exits=
    read_states "$1" || return 1
    case $states in *' NRestarts='* | *' SubState=auto-restart'*) ;; *) [ -n "$lives" ] || return 0 ;; esac
    # shellcheck disable=SC2046 # a list of names
    exits=$(clean_exits $(printf '%s\n' "$lives" "$states" | awk '
        !/ ActiveState=/ { lately[$1] }
        / ActiveState=(activ|deactiv|re)/ && !/ Transient=/ && ($1 in lately || / NRestarts=| SubState=auto-restart/) { print $1 }'))
    return 0
}

# uptime: sets at to the milliseconds since the host has booted.
uptime() {
    read -r at _ </proc/uptime
    at=$((${at%.*} * 1000 + 1${at#*.}0 - 1000))
}

# unit_clock: sets at to the milliseconds of the clock that systemd stamps its units with. That clock
# stands still while a host sleeps, and a container's uptime can begin with the container. So each activation
# notes how far the uptime is ahead; see note_clock.
unit_clock() {
    local ahead
    uptime
    [ -r /run/deploy-ssh/ahead ] && read -r ahead </run/deploy-ssh/ahead && at=$((at - ahead))
    return 0
}

# exec_unsteady SETTLE BEFORE [BEGAN]: prints those in $states; see above.
exec_unsteady() {
    exec_with_input "$states" env NOW="$looked_at" SETTLE="$1" BEFORE="$2" BEGAN="${3:-}" LIVES="$lives" EXITS="$exits" awk "$unsteady"
}

# find_failing: sets $failing to the services in $states that have failed, although systemd doesn't call them so. It still cleans up
# after their crash, or it has restarted them by itself, and since then they have not stayed up for long enough; see proof.
find_failing() {
    failing=
    case $states in *' NRestarts='* | *' ActiveState=deactivating'*) ;; *) [ -n "$lives$exits" ] || return 0 ;; esac
    failing=$(exec_unsteady "${settle:-0}" /dev/null | sed -nE 's/^[^ ]* (.*) (restarted|crashed|due)$/\1/p' | uniq)
}

# say_retried: describes the services in $states that systemd has restarted. Only a switch or a boot sets the count to zero, so
# without one the journal must have the restart.
say_retried() {
    case $states in *' NRestarts='*) ;; *) return 0 ;; esac
    printf '%s\n' "$states" | SCOPE=${scope:-changed} LATELY=" $(logged_units 5 "$restart_message" | tr '\n' ' ')" awk '
        / NRestarts=/ && (ENVIRON["SCOPE"] != "recent" || index(ENVIRON["LATELY"], " " $1 " ")) { print "retried", $0 }'
}

# rest MILLISECONDS: sleeps, and shows the deployer that the host is alive. rested adds up.
rest() {
    local left nap
    left=$1 rested=$((${rested:-0} + $1))
    while [ "$left" -gt 0 ]; do
        nap=$((left < 10000 ? left : 10000)) left=$((left - 10000))
        sleep "$((nap / 1000)).$((nap / 100 % 10))$((nap / 10 % 10))$((nap % 10))"
        say alive yes
    done
}

# await_steady SETTLE [ANNOUNCE]: waits until all services of $toplevel are steady, for at most 110 s more than SETTLE: 30 s for
# a series of retries, 60 s until the last restart, and 20 s in which that must stay up. It doesn't wait for services that were failing before
# the activation, or that the file $excused names. $scope can name other units to look at than the changed ones; see read_states.
# Before it waits for a restart, or again after half a minute, it calls the function ANNOUNCE with the seconds, the unit and the reason.
await_steady() {
    local began last wait_for unit why its_wait service reason
    if ! command -v awk >/dev/null; then
        rest "$1"
        return 0
    fi
    unit_clock
    began=$at
    last=$((began + $1 + 110000))
    if [ -s "$users_note" ] || unseen_boot; then [ -z "$(ask_users started)" ] || rest "$1"; fi
    while [ "$at" -lt $last ] && look "${scope:-changed}"; do
        pending=$(exec_unsteady "$1" "${excused:-$baseline_note}" "$began")
        [ -n "$pending" ] || return 0
        wait_for=0
        while read -r its_wait service reason; do
            awaited="${awaited:-} $service"
            [ "$its_wait" -lt "$wait_for" ] || wait_for=$its_wait unit=$service why=$reason
        done <<END
$pending
END
        unit_clock
        wait_for=$((looked_at + wait_for < last ? looked_at + wait_for - at : last - at))
        [ $wait_for -gt 0 ] || wait_for=1 # the reading took longer, but only the next one can show that
        if [ "$why" != silent ] || [ $((at - began)) -gt 30000 ]; then "${2:-:}" $((wait_for / 1000)) "$unit" "$why"; fi
        rest $wait_for
        unit_clock
        leads_to /run/current-system "${toplevel:-}" || specialises /run/current-system "${toplevel:-}" || break
    done
    states=
}

# started_services: prints the services in $states that run and have started since the note of baseline, with the count of
# their restarts as find_restarted takes it. systemd never restarts one that stays active without a process.
started_services() (
    exec_with_input "$states" awk '
        !/ InvocationID=/ || !/^[^ ]*\.service / { next }
        { run = $0; sub(/.* InvocationID=/, "", run); sub(/ .*/, "", run) }
        !now { before[run]; next }
        / ActiveState=active/ && !/ SubState=exited| Transient=/ && !(run in before) && $1 !~ /^deploy-ssh-.*-(test|boot|back)[.]/ {
            print $1 (match($0, / NRestarts=[0-9]+/) ? substr($0, RSTART + 10, RLENGTH - 10) : "")
        }
    ' "$baseline_note" now=1 -
)
