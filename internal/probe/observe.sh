# Reads what this host is, runs and boots. It makes no connection, writes only in say_boot_log, and leaves out what it can't read.
# Each process costs a millisecond, and whole fleets are probed at once, so the shell reads files itself where it can.
# uses: root.sh say.sh systems.sh hold.sh links.sh failures.sh switches.sh specialisations.sh origin.sh deploys.sh steps.sh
# uses: secrets.sh oldsecrets.sh bootentry.sh isnixos.sh nix.sh notes.sh store.sh guards.sh freeze.sh moves.sh guestnotes.sh
# optional: has_just_booted - set to read the boot's log even if something has been activated since
# global: rest_of_host - what observe_rest has printed; set by observe

# observe TOPLEVEL: prints all facts of this host on its way to a system, each as "NAME VALUE".
observe() {
    root=''
    # It comes first: after a newer version, the deployer reads no further.
    first_line /nix/var/deploy-ssh-version state-version
    say_hold # ahead of all that a deploy changes, so that a free host was free when that was read
    links "$1"
    # Nix, systemd and /proc/locks take longer than all the rest, which waits in a variable so that no line is torn.
    if [ "$1" = "$current" ]; then
        say valid yes
    elif [ -e "$1" ]; then
        (is_valid "$1" || { bypass_broken_nix && is_valid "$1"; }) && say valid yes &
    fi
    failures &
    switches &
    rest_of_host=$(observe_rest "$1")
    wait
    printf '%s\nobserved yes\n' "$rest_of_host"
}

# observe_rest TOPLEVEL: prints the facts that are quick to read.
observe_rest() {
    specialisations "$1"
    say_machine
    say_nixos_installer
    say_generation
    say_tools
    compatibility /run/current-system ''
    [ "$current" = "$in_profile" ] || origin_of "$current" /run/current-system
    origin_of "$in_profile" /nix/var/nix/profiles/system
    deploys
    say_freeze ''
    say_guards
    say_rescue
    say_baseline
    steps_below "$root"
    say_moves
    secret_states
    say_old_secrets
    boot_entry
    [ ! -e /nix/var/deploy-ssh-trial ] || say trial-left yes
    first_line /run/deploy-ssh/unmade-entry unmade-entry
    first_line /nix/var/deploy-ssh-guests lost-guests
    say_guest_notes
}

# is_valid PATH: whether a store path is whole. An interrupted copy leaves a path, too, so only the store's database knows.
is_valid() {
    choose_store
    timeout 60 nix-store --check-validity "$1" 2>/dev/null
}

# say_machine: prints who this host is, and who we are on it.
say_machine() {
    local key effective names
    while read -r key _ effective _; do
        [ "$key" = Uid: ] && say uid "$effective" && break
    done </proc/self/status
    names=$(exec uname -nm)
    say hostname "${names% *}"
    first_line /run/current-system/etc/hostname system-hostname
    say machine "${names##* }"
    first_line /proc/sys/kernel/random/boot_id boot-id
    first_line /etc/machine-id machine-id
    first_line /run/systemd/container container
    is_nixos && say nixos yes
    [ -d /run/systemd/system ] && say systemd yes
}

# say_nixos_installer: prints whether this is the NixOS installer, whose installation-device.nix sets the variant. After a deploy,
# only the booted system still shows that.
say_nixos_installer() {
    local file line
    for file in /run/booted-system/etc/os-release /run/current-system/etc/os-release; do
        [ -r "$file" ] || continue
        while read -r line; do
            case $line in VARIANT_ID=installer | 'VARIANT_ID="installer"') say nixos-installer yes && return ;; esac
        done <"$file"
    done
}

# say_generation: prints the profile's generation, and when the links to the host's systems were made; see host.LinkOrder. It adds
# the boot's log unless a later activation has succeeded, or is ours.
say_generation() {
    local link times
    link=$(exec readlink /nix/var/nix/profiles/system 2>/dev/null) && link=${link##*system-} && say generation "${link%-link}"
    times=$(exec stat --printf '%.9Y ' /run/current-system /run/booted-system /nix/var/nix/profiles/system 2>/dev/null) || return 0
    # shellcheck disable=SC2086 # three times
    set -- $times
    # nixos-init makes /run/current-system right after /run/booted-system (src/init.rs), and no switch comes within half a second.
    if leads_to /run/current-system /run/booted-system && [ $((${1%.*}${1#*.} - ${2%.*}${2#*.})) -lt 500000000 ]; then
        say link-times "$2 $2 $3"
        say_boot_log
    else
        say link-times "$times"
        if [ -n "${has_just_booted:-}" ] || only_failed_switches; then say_boot_log; fi
    fi
}

# only_failed_switches: whether only other tools have switched since the boot, and always in vain. switch-to-configuration logs that.
only_failed_switches() {
    [ ! -e /run/deploy-ssh/activated ] || return 1
    case $(exec timeout 10 journalctl -b -q -o cat -t nixos _UID=0 2>/dev/null) in *'finished switching'*) false ;; *' failed (status '*) ;; *) false ;; esac
}

# say_boot_log: a boot goes on after a failed activation, and only its log shows that. This reads just the start of the journal, and only
# what users can't write. A NixOS container logs its own activation there too. Without /dev/kmsg, stage-2-init.sh logs to a file.
say_boot_log() {
    local kept=/run/deploy-ssh-boot-failure found
    resolve /run/booted-system
    set -- timeout 30 journalctl -b -q -o cat _UID=0 + _TRANSPORT=kernel
    [ ! -r /run/log/stage-2-init.log ] || set -- sed "1i booting system configuration $resolved" /run/log/stage-2-init.log
    found=$("$@" 2>/dev/null | BOOTED=$resolved awk -F "'" '
        /^booting system configuration / { if (began) exit; if (index($0, ENVIRON["BOOTED"])) began = NR }
        began && /^Activation script snippet .*. failed [(][0-9]+[)]$/ && !seen[$2]++ && n++ < 20 { print "boot-snippet", $2 }
        NR > (began ? began + 1000 : 10000) { exit }
        END { exit !began }') || { cat $kept 2>/dev/null || say boot-unlogged yes; }
    [ -z "$found" ] || printf '%s\n' "$found" | tee $kept 2>/dev/null # for the time after the journal is vacuumed
}

say_tools() {
    local tool
    for tool in nix-store nix-daemon nix-env systemd-run flock; do
        command -v $tool >/dev/null || continue
        printf 'tool-%s ' $tool
        command -v $tool
    done
}

# say_baseline: prints the units that had failed before an activation that has not ended well.
say_baseline() {
    local note="$baseline_note" systems unit state
    [ -r "$note" ] || ! unseen_boot || note=$reboot_note
    [ -r "$note" ] || return 0
    {
        read -r systems
        say baseline "$systems"
        # The rest of the note is for unit_changes.
        while read -r unit state && [ -z "$state" ]; do [ -n "$unit" ] && say baseline-failed "$unit"; done
    } <"$note"
}

# compatibility TOPLEVEL PREFIX: prints what can keep a host from switching from or to a system.
compatibility() {
    local all line needed
    first_line "$1/init-interface-version" "${2}interface"
    if [ -r "$1/switch-inhibitors" ]; then
        all=
        while IFS= read -r line || [ -n "$line" ]; do all=$all$line; done <"$1/switch-inhibitors"
        say "${2}inhibitors" "$all"
    fi
    # The secrets that its services need; see nix/secrets.nix.
    [ -r "$1/etc/deploy-ssh-secrets" ] || return 0
    read -r all <"$1/etc/deploy-ssh-secrets"
    for needed in $all; do
        say "${2}needs-secret" "$needed"
        [ -e "/run/deploy-ssh-secrets/$needed" ] || say "${2}lacks-secret" "$needed"
    done
}
