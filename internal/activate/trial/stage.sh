# Copies the kernel and initrd of a system to the boot loader's folder, and writes an entry for them. If something rules out the
# trial, it prints "obstacle WORD" instead.
#
# uses: entries.sh loader.sh
# uses: probe/network.sh probe/root.sh probe/say.sh probe/systems.sh probe/trial.sh
# input: toplevel - the system to try; without one, the next boot starts with the fallbacks
# input: fallback last_resort - see entries.sh
# input: no_check - 1 to skip the system's pre-switch checks
# input: watch - the program watch.sh, with which the host decides by itself
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh
# global: in_profile - for trial_obstacle and find_trial_loader
${hold_id:+hold} || exit
in_profile=$(system_of "$root/nix/var/nix/profiles/system")
if [ -n "$toplevel" ]; then
    [ -e "$toplevel/init" ] || { echo "the host no longer has $toplevel" >&2; exit 1; }
    obstacle=$(trial_obstacle "$toplevel")
    [ -z "$obstacle" ] || { say obstacle "$obstacle"; exit 0; }

    # Without a trial, switch-to-configuration boot runs these checks before the reboot.
    checks=$(sed -n "s/^export PRE_SWITCH_CHECK='\(.*\)'\$/\1/p" "$toplevel/bin/switch-to-configuration")
    if [ "$no_check" != 1 ] && [ -n "$checks" ]; then "$checks" "$toplevel" boot >&2 || exit; fi
fi

remove_trial || exit
find_trial_loader
printf '%s %s\n%s\n' "$trial_loader" "$trial_folder" "$trial_esp" >"$trial_note" && sync "$trial_note" && read_trial_note || exit
umask 077
{ describe_network boot && printf '%s' "$watch"; } >"$trial_script" && mkdir -p "$trial_roots" && ln -s "$fallback" "$trial_roots/previous" || exit
[ -z "$last_resort" ] || ln -s "$last_resort" "$trial_roots/booted" || exit
mkdir "$trial_files" && : >"$trial_files/entry" || exit
[ -z "$toplevel" ] || write_trial "$toplevel" || exit
sync -f "$trial_files" "$trial_script" && say staged yes
