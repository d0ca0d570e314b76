# Tells a host in its trial boot that it has booted and lets us in.
#
# uses: timer.sh
stop_trial_timer
