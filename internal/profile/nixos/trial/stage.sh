# Copies the kernel and initrd of $toplevel to the boot loader's folder, and writes an entry for them that the loader doesn't
# see until arm_trial. If something rules out the trial, it prints "obstacle WORD" instead. The other variables:
#   id         the deploy, by which the failed boot is found in the journal
#   fallback   the system that the host boots if the trial fails; see trial_facts
#   seconds    how long the host waits for our login; 0 if it must never reboot by itself
#   no_check   1 to skip the system's pre-switch checks
${hold_id:+hold} || exit
root=${root:-}
in_profile=$(system_of "$root/nix/var/nix/profiles/system")
remove_trial || exit
[ -e "$toplevel/init" ] || { echo "the host no longer has $toplevel" >&2; exit 1; }
obstacle=$(trial_obstacle "$toplevel")
[ -z "$obstacle" ] || { say obstacle "$obstacle"; exit 0; }

# Without a trial, switch-to-configuration boot runs these checks before the reboot.
checks=$(sed -n "s/^export PRE_SWITCH_CHECK='\(.*\)'\$/\1/p" "$toplevel/bin/switch-to-configuration")
if [ "$no_check" != 1 ] && [ -n "$checks" ]; then "$checks" "$toplevel" boot >&2 || exit; fi

# unit NAME LINE...: prints the kernel parameter that gives systemd a unit which the system doesn't contain, and which needs
# no file on any disk; see systemd-debug-generator(8). Without default dependencies it also runs in emergency mode.
unit() {
    printf ' systemd.set_credential_binary=systemd.extra-unit.%s:' "$1"
    shift
    printf '%s\n' '[Unit]' DefaultDependencies=no IgnoreOnIsolate=yes 'ConditionPathExists=!/run/deploy-ssh-trial' "$@" | base64 -w 0
}
fallback=${fallback##*/}
options="init=$toplevel/init deploy-ssh.trial=$id deploy-ssh.fallback=${fallback%%-*} $(params "$toplevel")"
if [ "$seconds" -gt 0 ]; then
    # The timer starts after the initrd. Its service fails, and so reboots, unless somebody has meanwhile switched the host or
    # made this system the default.
    taken_over='b=/run/booted-system c=/run/current-system; [ /nix/var/nix/profiles/system -ef $$b ] || [ -e $$c -a ! $$c -ef $$b ]'
    options="$options panic=7 boot.panic_on_fail systemd.crash_action=reboot systemd.wants=deploy-ssh-trial.timer$(
        unit deploy-ssh-trial.timer '[Timer]' "OnActiveSec=$seconds" AccuracySec=1
        unit deploy-ssh-trial.service FailureAction=reboot '[Service]' "ExecStart=/bin/sh -c '$taken_over'"
    )"
fi

find_trial_loader
printf '%s %s\n' "$trial_loader" "$trial_folder" >"$trial_note" && sync "$trial_note" && read_trial_note || exit
umask 077 # the initrd can have secrets
mkdir "$trial_files" && cat "$toplevel/kernel" >"$trial_files/kernel" && cat "$toplevel/initrd" >"$trial_files/initrd" || exit
[ ! -x "$toplevel/append-initrd-secrets" ] || "$toplevel/append-initrd-secrets" "$trial_files/initrd" >&2 || exit
if [ "$trial_loader" = grub ]; then
    # If GRUB could not clear next_entry after all, "once" would become "always", so it then starts its first entry.
    # shellcheck disable=SC2016 # these are GRUB's variables
    printf '%s\n' '### BEGIN deploy-ssh-trial' \
        'if [ "$default" = deploy-ssh-trial ]; then load_env next_entry; if [ -n "$next_entry" ]; then set default=0; fi; fi' \
        'menuentry "deploy-ssh-trial" --unrestricted {' \
        "  linux \$prefix/deploy-ssh-trial/kernel $options" '  initrd $prefix/deploy-ssh-trial/initrd' '  boot' '  reboot' '}' \
        '### END deploy-ssh-trial' >"$trial_files/entry" || exit
else
    # jq has indented boot.json, in which each specialisation repeats these keys further in.
    tree=$(sed -n 's/^    "devicetree": *"\([^"]*\)".*/\1/p' "$toplevel/boot.json" 2>/dev/null)
    more=$(sed -n '/^  "org.nixos.extra-initrd.v1"/,/^  }/s|^      "\([^"]*\)",\{0,1\}$|initrd /\1|p' "$toplevel/boot.json" 2>/dev/null)
    [ -z "$tree" ] || cat "$tree" >"$trial_files/devicetree" || exit
    printf '%s\n' 'title deploy-ssh trial boot' 'linux /deploy-ssh-trial/kernel' 'initrd /deploy-ssh-trial/initrd' ${more:+"$more"} \
        ${tree:+'devicetree /deploy-ssh-trial/devicetree'} "options $options" >"$trial_files/entry" || exit
fi
sync -f "$trial_files" && say staged yes
