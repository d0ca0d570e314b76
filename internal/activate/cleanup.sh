# Removes what earlier deploys have left. The record of a good run stays until the next good one.
#
# uses: probe/clock.sh probe/deploys.sh probe/systems.sh probe/notes.sh
# input: dir toplevel - the folder and the system of this deploy
# global: root_prefix - with a deploy's id, the link that protects its closure until the system profile leads to it
root_prefix=/nix/var/nix/gcroots/deploy-ssh-

# sweep_roots: removes the links of deploys that have no record any more, as after a reboot.
sweep_roots() {
    local link
    for link in "$root_prefix"*; do
        if [ -L "$link" ] && [ ! -d "/run/deploy-ssh/${link#"$root_prefix"}" ]; then rm -f "$link"; fi
    done
}

# sweep_scratch: removes the folders of copies and checks that were killed. Each has the id of its shell in its name.
sweep_scratch() {
    local left shell
    for left in /run/deploy-ssh-copy.*.* /run/deploy-ssh-question.*.* /nix/var/deploy-ssh-patches.*.*; do
        shell=${left#*.}
        [ ! -d "$left" ] || [ -d "/proc/${shell%.*}" ] || rm -rf "$left"
    done
}

# sweep_copies: removes the link that has protected $toplevel since its copy.
sweep_copies() {
    local left copied=/nix/var/nix/gcroots/deploy-ssh-copy
    if leads_to $copied/last "$toplevel"; then rm -f $copied/last; fi
    # A deploy that never finished leaves such links, too. They go after a day.
    for left in "$copied"/*; do
        [ -L "$left" ] || [ -e "$left" ] || continue
        find "$left" -prune -mtime +0 -exec rm -rf {} +
    done
    # So do, after a week, those for steps and profiles that the node no longer has.
    for left in /nix/var/nix/gcroots/deploy-ssh-steps/*; do
        if [ ! -d "$left" ] || [ -e /nix/var/deploy-ssh/steps ]; then continue; fi
        find "$left" -prune -mtime +7 -exec rm -rf {} +
    done
}

# run_is_finished DIR NAME: whether a run has ended and nobody will ask for its result: its deployer has it, or an hour has passed.
run_is_finished() {
    local since
    if [ -e "$1/$2.read" ] || [ -e "$1/$2.refused" ]; then return 0; fi
    if [ "$2" = back ] && read_decision "$1" && [ "$decision" = confirmed ]; then return 0; fi
    if [ ! -e "$1/$2.result" ] && unit_runs "deploy-ssh-${1##*/}-$2.service"; then return 1; fi
    # A run without a result may have been claimed a moment ago, and its unit is about to start.
    since=$(sed -n 's/^ended-at //p' "$1/$2.result" 2>/dev/null)
    since=${since:-$(readlink "$1/$2.claim")}
    clock
    [ $((now - ${since:-0})) -gt 3600 ]
}

# deploy_is_finished DIR: whether all its runs are.
deploy_is_finished() {
    local run
    for run in "$1"/*.claim "$1/back.sh"; do
        [ -L "$run" ] || [ -e "$run" ] || continue
        run=${run##*/}
        run_is_finished "$1" "${run%.*}" || return 1
    done
}

# proves_rollback DIR: only the record of its rollback timer shows that a failed activation has been undone.
proves_rollback() { [ -e "$baseline_note" ] && [ -e "$1/back.result" ] && [ "$(readlink "$1/decided")" = back ]; }

# remove_old_runs: removes the records and links of deploys that are finished, except the record of this one.
remove_old_runs() {
    local other
    sweep_copies
    set --
    for other in /run/deploy-ssh/*/; do
        other=${other%/}
        [ -d "$other" ] || continue
        if [ "$other" != "$dir" ]; then
            if proves_rollback "$other" || ! deploy_is_finished "$other"; then continue; fi
            set -- "$@" "$other"
        fi
        set -- "$@" "$root_prefix${other##*/}"
    done
    rm -rf "$@"
    sweep_roots
    sweep_scratch
}
