# Follows observe, and adds whether the host can boot the wanted system on trial.
# uses: trial.sh
# optional: toplevel chosen - the wanted system; in a rollback, examine_generation has chosen it

trial_facts "${chosen:-${toplevel:-}}"
