# Functions that write the entries of a trial boot to $trial_files, where the loader doesn't see them until arm_entries.
#
# uses: loader.sh
# uses: probe/systems.sh probe/trial.sh
# input: id - the deploy, by which a failed boot is found in the journal
# input: fallback - the system that the host boots if the trial fails
# input: last_resort - the system that it boots if that one fails too; empty for none
# input: seconds - how long each system has to come up; 0 if the host must never reboot by itself

# unit NAME LINE...: prints the kernel parameter that gives systemd a unit which the system doesn't contain, and which needs
# no file on any disk; see systemd-debug-generator(8). Without default dependencies it also runs in emergency mode.
unit() {
    printf ' systemd.set_credential_binary=systemd.extra-unit.%s:' "$1"
    shift
    printf '%s\n' '[Unit]' DefaultDependencies=no IgnoreOnIsolate=yes "$@" | base64 -w 0
}
unclaimed='ConditionPathExists=!/run/deploy-ssh-trial'

# kernel_options SYSTEM MARKS UNITS: prints the command line for one boot of a system. systemd-bless-boot would take the
# counter off our entry, and so give a failed system another try.
kernel_options() {
    local busy initrd options waits
    options="init=$1/init $2 $(params "$1") systemd.mask=systemd-bless-boot.service"
    [ "$seconds" = 0 ] || options="$options panic=7 boot.panic_on_fail systemd.crash_action=reboot"
    options=$options$3
    # Our other units start after the initrd. This one reboots if a job hangs in an initrd with systemd, but a passphrase
    # prompt or a running file system check starts its count again. The switch to the real root ends it.
    busy='/run/systemd/ask-password/ask.* /sys/fs/cgroup/*/*fsck*.service /sys/fs/cgroup/*/*fsck*/*.service'
    waits="n=0; while [ \$\$n -lt $seconds ]; do sleep 1 || exit 0; n=\$\$((n+1)); for f in $busy; do [ ! -e \$\$f ] || n=0; done; done"
    initrd=" rd.systemd.wants=deploy-ssh-trial-rd.service$(unit deploy-ssh-trial-rd.service ConditionPathExists=/bin/sh FailureAction=reboot-force \
        '[Service]' "ExecStart=/bin/sh -c '$waits; [ ! -e /etc/initrd-release ]'")"
    # The loader adds the names of the kernel or the initrd.
    [ "$seconds" = 0 ] || [ $((${#options} + ${#initrd} + 150)) -gt "$(longest_command_line)" ] || options=$options$initrd
    printf '%s\n' "$options"
}

# copy_kernel SYSTEM PREFIX OPTIONS: copies a system's kernel and initrd to files with this prefix, and prints the lines that boot them.
copy_kernel() (
    umask 077 # the initrd can have secrets
    cat "$1/kernel" >"$trial_files/${2}kernel" && cat "$1/initrd" >"$trial_files/${2}initrd" || exit
    [ ! -x "$1/append-initrd-secrets" ] || "$1/append-initrd-secrets" "$trial_files/${2}initrd" >&2 || exit
    if [ "$trial_loader" = grub ]; then
        printf '%s\n' "  linux \$prefix/deploy-ssh-trial/${2}kernel $3" "  initrd \$prefix/deploy-ssh-trial/${2}initrd"
        exit
    fi
    # jq has indented boot.json, in which each specialisation repeats these keys further in.
    tree=$(sed -n 's/^    "devicetree": *"\([^"]*\)".*/\1/p' "$1/boot.json" 2>/dev/null)
    more=$(sed -n '/^  "org.nixos.extra-initrd.v1"/,/^  }/s|^      "\([^"]*\)",\{0,1\}$|initrd /\1|p' "$1/boot.json" 2>/dev/null)
    [ -z "$tree" ] || cat "$tree" >"$trial_files/${2}devicetree" || exit
    printf '%s\n' "linux /deploy-ssh-trial/${2}kernel" "initrd /deploy-ssh-trial/${2}initrd" ${more:+"$more"} \
        ${tree:+"devicetree /deploy-ssh-trial/${2}devicetree"} "options $3"
)

# reuse_kernel SYSTEM OPTIONS: prints the lines by which NixOS's own entry boots a system's kernel, with other options.
reuse_kernel() {
    local theirs
    if [ "$trial_loader" = grub ]; then
        without_our_entries <"$trial_folder/grub.cfg" | INIT=" init=$1/init" OPTIONS=$2 awk '
            $1 == "menuentry" { lines = ""; next }
            /^}/ && found { printf "%s", lines; exit }
            $1 == "linux" && index($0 " ", ENVIRON["INIT"] " ") { found = 1; $0 = substr($0, 1, index($0, ENVIRON["INIT"])) ENVIRON["OPTIONS"] }
            NF && $1 != "savedefault" { lines = lines $0 "\n" }
            END { exit !found }'
    else
        theirs=$(grep -lF "init=$1/init" "$trial_folder"/loader/entries/nixos* | head -n 1)
        [ -n "$theirs" ] && awk '$1 == "linux" || $1 == "initrd" || $1 == "devicetree"' "$theirs" && printf 'options %s\n' "$2"
    fi
}

# menu_entry NAME NEXT LINES: prints an entry. GRUB starts NEXT at the following boot, and at once if it can't load the kernel.
menu_entry() {
    if [ "$trial_loader" = grub ]; then
        printf 'menuentry "%s" --unrestricted {\n' "$1"
        [ -z "$2" ] || printf '  set next_entry=%s\n  save_env next_entry\n' "$2"
        printf '%s\n' "$3"
        [ "$1" = "$2" ] || printf '  boot\n  reboot\n'
        echo '}'
    else
        printf 'title %s\n%s\n' "$1" "$3"
    fi
}

# write_trial SYSTEM: writes the entry of the system on trial. Its timer starts a service, which reboots the host by failing.
write_trial() {
    local hash lines units
    units=''
    [ "$seconds" = 0 ] || units=" systemd.wants=deploy-ssh-trial.timer$(
        unit deploy-ssh-trial.timer "$unclaimed" '[Timer]' "OnActiveSec=$seconds" AccuracySec=1
        unit deploy-ssh-trial.service "$unclaimed" FailureAction=reboot '[Service]' 'ExecStart=/bin/sh /nix/var/deploy-ssh-trial.sh trial'
    )"
    hash=${fallback##*/}
    lines=$(copy_kernel "$1" '' "$(kernel_options "$1" "deploy-ssh.trial=$id deploy-ssh.fallback=${hash%%-*}" "$units")") || return
    {
        # If GRUB could not clear next_entry after all, "once" would become "always", so it then starts its first entry.
        # shellcheck disable=SC2016 # these are GRUB's variables
        [ "$trial_loader" != grub ] ||
            echo 'if [ "$default" = deploy-ssh-trial ]; then load_env next_entry; if [ -n "$next_entry" ]; then set default=0; fi; fi'
        menu_entry deploy-ssh-trial "${last_resort:+deploy-ssh-trial-previous}" "$lines"
    } >"$trial_files/entry"
}

# write_fallbacks: writes the entries of both fallbacks. Call it after NixOS's installer, which decides what is on the partition.
write_fallbacks() {
    local lines options units
    options="init=$last_resort/init $(params "$last_resort")"
    lines=$(reuse_kernel "$last_resort" "$options") ||
        { same_kernel "$last_resort" "$fallback" && lines=$(reuse_kernel "$fallback" "$options"); } ||
        lines=$(copy_kernel "$last_resort" booted- "$options") || return
    menu_entry deploy-ssh-trial-booted deploy-ssh-trial-booted "$lines" >"$trial_files/booted" || return

    units=" systemd.wants=deploy-ssh-trial-watch.service$(
        unit deploy-ssh-trial-watch.service "$unclaimed" ConditionPathExists=/nix/var/deploy-ssh-trial.sh \
            '[Service]' 'ExecStart=/bin/sh /nix/var/deploy-ssh-trial.sh previous'
    )"
    lines=$(reuse_kernel "$fallback" "$(kernel_options "$fallback" "deploy-ssh.previous=$id" "$units")") ||
        { echo "the boot menu has no entry for $fallback" >&2; return 1; }
    menu_entry deploy-ssh-trial-previous deploy-ssh-trial-booted "$lines" >"$trial_files/previous" &&
        sync -f "$trial_files"
}
