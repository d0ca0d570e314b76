# Follows observe. In a rollback, the host has chosen the system.
trial_facts "${chosen:-${toplevel:-}}"
