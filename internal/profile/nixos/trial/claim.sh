# Tells a host in its trial boot that we have logged in.
stop_trial_timer
