# Lists the failed units inside NixOS containers, each as CONTAINER/UNIT. A host without containers starts no process for this.
# uses: jobs.sh say.sh
# global: failed_inside silent_containers - set by ask_containers

# ask_containers: asks all running containers side by side. It sets failed_inside to their failed units, one a line, and
# silent_containers to the units of those that gave no answer.
ask_containers() {
    local link answers
    failed_inside='' silent_containers=''
    set -- /run/systemd/units/invocation:container@*.service
    [ -L "$1" ] || return 0
    answers=$(
        for link; do failures_inside "${link#*:}" & done
        wait
    )
    [ -n "$answers" ] || return 0
    failed_inside=$(printf '%s\n' "$answers" | sed -n '\,/,p')
    silent_containers=$(printf '%s\n' "$answers" | sed '\,/,d')
}

# failures_inside UNIT: prints the failed units, with those that wait for a restart after a failure, and without transient ones
# and those of connections. It prints UNIT itself if the answer is incomplete. The container chooses these names. All must fit into one
# write to a pipe, so that they can't mix with others.
failures_inside() {
    local machine="${1#container@}"
    {
        timeout -k 1 5 systemctl --machine="${machine%.service}" --state=failed,auto-restart --property=Id,Result,Transient show '*' &&
            printf '\ncomplete\n'
    } </dev/null 2>/dev/null | head -c 100000 | UNIT=$1 NAME=${machine%.service} awk -v RS= '
        !/Result=success|Transient=yes|Id=[^@]*@[0-9]+-/ && match($0, /Id=[-A-Za-z0-9:_.@\\]+/) && length(failed) + RLENGTH < 3000 {
            failed = failed ENVIRON["NAME"] "/" substr($0, RSTART + 3, RLENGTH - 3) "\n"
        }
        { state = $0 }
        END { printf "%s%s", failed, (state == "complete" ? "" : ENVIRON["UNIT"] "\n") }'
}

# is_same_container NAME SYSTEM: whether it is as that system has it, and no secret of it has changed. Its file names the container's system.
is_same_container() {
    local unit="container@$1.service" file="$1.conf"
    ! has_changed_secret "$unit" && [ "$(cat "$2"/etc/*containers/"$file")" = "$(cat /run/current-system/etc/*containers/"$file")" ] &&
        [ "$(configuration "$2" "$unit")" = "$(configuration /run/current-system "$unit")" ]
} 2>/dev/null

# explain_containers: follows ask_containers. For a container with failed units, it prints the recent systems that have the same one.
explain_containers() {
    local unit name system
    for unit in $silent_containers; do say inside "$unit unread"; done
    [ -z "$failed_inside" ] || for name in $(printf '%s\n' "$failed_inside" | cut -d / -f 1 | uniq); do
        for system in $(recent_systems 2>/dev/null); do
            ! is_same_container "$name" "$system" || say inside "container@$name.service $system"
        done
    done
}
