# Removes the garbage collector roots that nothing needs after the deploy $run.
# uses: probe/deploys.sh probe/hold.sh probe/notes.sh probe/specialisations.sh probe/systems.sh
# input: run
# input: system copy - the deploy's system, and the name of the folder that has protected its copy
# input: keep_as - the name under which the roots of ask.sh stay until the next such deploy; empty if they go
# input: full - 1 if the store is full, so that the roots of other deploys that have ended go, too
# input: own_lock - the deploy under whose lock this one works
gcroots=/nix/var/nix/gcroots
copies=$gcroots/deploy-ssh-copy needs=$gcroots/deploy-ssh-steps
[ -w $gcroots ] || exit 0

if [ -n "$keep_as" ] && [ -d "$needs/run-$run" ]; then
    rm -rf "$needs/kept-$keep_as" && mv "$needs/run-$run" "$needs/kept-$keep_as"
fi
rm -rf "$needs/run-$run"

# others_at_work: whether another deploy has the lock or copies something, or a run has not ended.
others_at_work() {
    local scratch shell
    for scratch in /run/deploy-ssh-copy.*.*; do
        shell=${scratch#*.}
        [ ! -d "/proc/${shell%.*}" ] || return 0
    done
    # shellcheck disable=SC2046 # the words "hold ID UNTIL LEFT"
    set -- $(say_hold | cut -d ' ' -f 1-4)
    [ $# != 4 ] || [ "$2" = "$own_lock" ] || [ "$4" -le 0 ] || return 0
    deploys | grep -qE '^run [^ ]* [^ ]* (running|waiting) '
}
others_at_work && exit 0
[ -z "$copy" ] || rm -rf "${copies:?}/$copy" # not earlier, because another copy of the same system shares it
# The commands that undo an unfinished step can name any of these paths.
[ "$full" = 1 ] || [ ! -e /nix/var/deploy-ssh/steps ] || exit 0

# in_use ROOT: whether it leads to a system that the host uses or that a failed deploy would return to, or to the base of one.
in_use() {
    local last_good used
    ! provides_etc /run/current-system && provides_etc "$1" && return 0
    last_good=
    [ ! -r "$baseline_note" ] || read -r last_good _ <"$baseline_note"
    for used in /run/current-system $last_good; do
        if leads_to "$used" "$1" || specialises "$used" "$1"; then return 0; fi
    done
    return 1
}
for link in "$gcroots"/deploy-ssh-*; do
    [ ! -L "$link" ] || in_use "$link" || rm -f "$link"
done
if [ "$full" = 1 ] || [ "$(readlink $copies/last)" = "$system" ]; then rm -f $copies/last; fi

# What killed deploys have left goes after a day, and what deploys of a former node or selection have kept after a week.
for left in "$copies"/* "$needs"/*; do
    if [ ! -d "$left" ] || [ -L "$left" ]; then continue; fi
    case $left,$full in
    "$needs"/kept-*) find "$left" -prune -mtime +7 -exec rm -rf {} + ;;
    *,1) rm -rf "$left" ;;
    *) find "$left" -prune -mtime +0 -exec rm -rf {} + ;;
    esac
done
