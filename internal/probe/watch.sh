# Reads a host again after its deploy has succeeded. Most hosts are healthy, so units are only described if one has
# failed or was restarted.
# uses: say.sh systems.sh hold.sh restarts.sh failures.sh units.sh steady.sh
# global: scope - for units

scope=recent
first_line /nix/var/deploy-ssh-version state-version
trouble=$(
    restarts &
    failed_units
    wait
)
if [ -n "$trouble" ]; then
    units
    failures
    exec_unsteady 0 /dev/null | while read -r _ unit why; do
        case $why in restarted | due) ;; *) continue ;; esac
        printf '%s\n' "$states" | UNIT=$unit WHY=$why awk '$1 == ENVIRON["UNIT"] && match($0, / InvocationID=[^ ]*/) {
            print (ENVIRON["WHY"] == "due" ? "restart-due" : "up-again"), $1, substr($0, RSTART + 14, RLENGTH - 14)
        }'
    done
fi
# These come last, so that they show any other deploy that may have caused the trouble above.
say_hold
cd -P /run/current-system 2>/dev/null && say running "$PWD"
unwrap /nix/var/nix/profiles/system
cd -P "$unwrapped" 2>/dev/null && say profile "$PWD"
cd / || exit
