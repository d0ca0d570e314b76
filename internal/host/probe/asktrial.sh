# Follows observe. In a rollback, examine_generation has named the system.
trial_facts "${chosen:-${toplevel:-}}"
