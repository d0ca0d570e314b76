# Finds out what a switch is waiting for.

# switch_is_unfinished: whether a switch runs or was interrupted. It removes its lists at its end.
switch_is_unfinished() { [ -s /run/nixos/start-list ] || [ -s /run/nixos/restart-list ] || [ -s /run/nixos/reload-list ]; }

# switch_jobs running|waiting: prints systemd's jobs in that state that a switch may wait for, each as "ID TYPE UNIT". It leaves out
# the start of a unit that nothing wants, such as a backup that a timer or a person has started. Fails if systemd doesn't answer.
switch_jobs() {
    local listed job_id job_unit job_type job_state
    listed=$(timeout 30 systemctl --plain --no-legend --full list-jobs 2>/dev/null) || return 1
    printf '%s\n' "$listed" | while read -r job_id job_unit job_type job_state; do
        [ "$job_state" = "$1" ] || continue
        case $job_unit in deploy-ssh-*) continue ;; esac
        if [ "$job_type" = start ] && ! grep -qsxF -- "$job_unit" /run/nixos/*-list; then
            [ -n "$(timeout 10 systemctl -P WantedBy,RequiredBy,BoundBy show -- "$job_unit")" ] || continue
        fi
        printf '%s %s %s\n' "$job_id" "$job_type" "$job_unit"
    done
}
