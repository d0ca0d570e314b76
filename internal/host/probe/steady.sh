# unsteady is an awk program. It reads unit_states and prints the services that have not shown yet
# whether they work, each as "MILLISECONDS UNIT WHY": it may be steady after that time. It gets
#   NOW      at of unit_clock
#   SETTLE   how many milliseconds a service must stay as it is that says nothing about itself
#   BEFORE   a note of baseline: those that had failed before need no time after a restart by systemd
#   LIVES    what past_lives has printed
unsteady='
BEGIN {
    while ((getline line < ENVIRON["BEFORE"]) > 0) if (line !~ / /) failed[line]
    for (i = split(ENVIRON["LIVES"], lines, "\n"); i > 0; i--) if (split(lines[i], word, " ") > 2) lives[word[1], word[2]] = lines[i]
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
    if (unit !~ /\.service$/ || unit ~ /^(user|user-runtime-dir)@/) return 0
    if (is(unit, "WantedBy") != "" || is(unit, "RequiredBy") != "") return 1
    return unit !~ /^deploy-ssh-/ && !(unit ~ /@[0-9]+[-.]/ && is(unit, "TriggeredBy") ~ /\.socket/)
}

# silent: whether an active service has not said that it is ready. One that sets up the network says so
# before the addresses have changed.
function silent(unit) {
    if (is(unit, "Type") == "oneshot") return 0
    return is(unit, "Type") ~ /^(simple|exec|idle)$/ || is(unit, "Before") ~ /(^| )network(-pre|-online)?[.]target( |$)/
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

# up_since: a run is counted from the moment at which the service was ready, if it has earlier ones to outlive.
function up_since(unit) {
    if (starting(unit)) return now
    return when(unit, (unit SUBSEP is(unit, "InvocationID")) in lives ? "ActiveEnterTimestampMonotonic" : "ExecMainStartTimestampMonotonic")
}

# returns: whether a service has failed, and systemd restarts it soon enough to wait for that.
function returns(unit,    pause) {
    pause = is(unit, "RestartUSec")
    return is(unit, "SubState") ~ /^auto-restart/ && is(unit, "Result") != "" && (pause ~ /^([0-9.]+[mu]s)?$/ || pause ~ /^[0-9.]+s$/ && pause * 1000 < settle + 20000)
}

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
        since = when(unit, "StateChangeTimestampMonotonic")
        if (shaken[unit] > since) since = shaken[unit]
        if (proof(unit) && !(unit in failed)) unsteady(unit, up_since(unit), proof(unit), "restarted")
        if (state == "deactivating" && is(unit, "Result") != "" && !(unit in failed)) print 1000, unit, "crashed"
        else if (state != "active" && (since + settle > now || returns(unit) && !(unit in failed))) print 1000, unit, state # It may be ready at any moment.
        if (state == "active" && silent(unit)) unsteady(unit, since, settle, "silent")
    }
}'

# states is what unit_states has printed last; empty when it must be read anew. The functions below share it, and lives.
states='' lives=''
look() {
    lives=$(past_lives)
    states=$(unit_states "$1") && return 0
    unread=$states states=
    return 1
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
    uptime
    [ -r /run/deploy-ssh/ahead ] && read -r ahead </run/deploy-ssh/ahead && at=$((at - ahead))
    return 0
}

# unsteady_services SETTLE BEFORE: prints those in $states; see above.
unsteady_services() {
    unit_clock
    printf '%s\n' "$states" | NOW=$at SETTLE=$1 BEFORE=$2 LIVES=$lives awk "$unsteady"
}

# failing: prints the services in $states that have failed, although systemd doesn't call them so. It still cleans up after
# their crash, or it has restarted them by itself, and since then they have not stayed up for long enough; see proof.
failing() {
    case $states in *' NRestarts='* | *' ActiveState=deactivating'*) ;; *) [ -n "$lives" ] || return 0 ;; esac
    unsteady_services "${settle:-0}" /dev/null | sed -nE 's/^[^ ]* (.*) (restarted|crashed)$/\1/p' | uniq
}

# recovered: prints the services in $states that systemd has restarted, and that run or have done their job. Those that are also failing have
# not recovered. Only a switch or a boot sets the count to zero, so without one the journal must have the restart.
recovered() {
    case $states in *' NRestarts='*) ;; *) return 0 ;; esac
    printf '%s\n' "$states" | SCOPE=${scope:-changed} LATELY=" $(logged_units 5 "$restart_message" | tr '\n' ' ')" awk '
        !/ NRestarts=/ || / Result=/ || ENVIRON["SCOPE"] == "recent" && !index(ENVIRON["LATELY"], " " $1 " ") { next }
        / ActiveState=active/ || / ActiveState=inactive/ && / Type=oneshot/ { print $1 }'
}

# rest MILLISECONDS: sleeps, and shows the deployer that the host is alive. rested adds up.
rest() {
    left=$1 rested=$((${rested:-0} + $1))
    while [ "$left" -gt 0 ]; do
        nap=$((left < 10000 ? left : 10000)) left=$((left - 10000))
        sleep "$((nap / 1000)).$(printf %03d $((nap % 1000)))"
        say alive yes
    done
}

# steady_limit SETTLE: how many seconds await_steady waits at most.
steady_limit() { echo $(($1 / 1000 + 40)); }

# await_steady SETTLE: waits until all services of $toplevel are steady. One that systemd restarts again and again
# never is, so the last wait begins within 20 s more than others need. It doesn't wait for those that did so before the
# activation, or that the file $excused names. $scope can name other units to look at than the changed ones; see unit_states.
await_steady() {
    if ! command -v awk >/dev/null; then
        rest "$1"
        return 0
    fi
    clock
    last=$((now + $(steady_limit "$1")))
    ! users_starting "$1" || rest "$1"
    while [ "$now" -lt $((last - 20)) ] && look "${scope:-changed}"; do
        left=$(unsteady_services "$1" "${excused:-/run/deploy-ssh/failed-before}")
        [ -n "$left" ] || return 0
        awaited="${awaited:-} $(printf '%s\n' "$left" | cut -d ' ' -f 2)"
        left=$(printf '%s\n' "$left" | sort -n | tail -n 1) most=$(((last - now) * 1000))
        left=${left%% *}
        rest $((left < most ? left : most))
        clock
        leads_to /run/current-system "$toplevel" || specialises /run/current-system "$toplevel" || break
    done
    states=
}

# started_services: prints the services in $states that run and have started since the note of baseline, with the count of
# their restarts as restarted takes it. systemd never restarts one that stays active without a process.
started_services() {
    printf '%s\n' "$states" | awk '
        !/ InvocationID=/ || !/^[^ ]*\.service / { next }
        { run = $0; sub(/.* InvocationID=/, "", run); sub(/ .*/, "", run) }
        !now { before[run]; next }
        / ActiveState=active/ && !/ SubState=exited/ && !(run in before) && $1 !~ /^deploy-ssh-.*-(test|boot|back)[.]/ {
            print $1 (match($0, / NRestarts=[0-9]+/) ? substr($0, RSTART + 10, RLENGTH - 10) : "")
        }
    ' /run/deploy-ssh/failed-before now=1 -
}
