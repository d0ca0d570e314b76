# Sets the system profile. That happens under the lock, so that each of two deploys sets the profile and makes its boot entry in one go.
#
# uses: probe/installer.sh probe/say.sh probe/store.sh probe/systems.sh
# input: dir toplevel - the deploy's folder, and the system
# input: running - what ran when the deployer decided on this run
# input: generation - the generation that leads to $toplevel, or 0
# input: new_generation - 1 to make a new one all the same
# global: profiles - the folder of the system profile
# global: replaced - the system that the profile led to before this run
# global: profile_set - yes once this run has set the profile
profiles=/nix/var/nix/profiles
replaced=
profile_set=no

somebody_has_switched() {
    resolved=
    [ ! -e /run/current-system ] || resolve /run/current-system
    [ "$resolved" != "$running" ]
}

report_superseded() {
    echo 'Error: somebody else has switched the host or set its system profile meanwhile'
    say superseded yes >"$dir/boot.why"
}

# note_unmade_entry: until the boot loader's installer has ended well, the profile doesn't prove what a reboot starts.
note_unmade_entry() { printf '%s\n' "$toplevel" >/run/deploy-ssh/unmade-entry; }

# may_start_newest: whether the boot loader may start the newest generation, whichever the profile has. lanzaboote, limine and rEFInd do.
may_start_newest() {
    read_installer "$toplevel"
    case $installer_facts in
    systemd_boot* | grub* | extlinux* | init_script*) return 1 ;;
    '') [ ! -e /run/systemd/container ] ;;
    esac
}

# set_profile: makes the system profile lead to $toplevel, unless somebody else has changed the host.
set_profile() {
    local target words
    resolve_system $profiles/system
    target=$resolved
    if somebody_has_switched || { [ $profile_set = yes ] && [ "$target" != "$toplevel" ]; }; then
        report_superseded
        return 1
    fi
    note_unmade_entry
    [ $profile_set = yes ] || replaced=$target
    profile_set=yes
    if [ "$new_generation" = 1 ] || may_start_newest; then
        set -- --set "$toplevel" # which adds no generation if the newest has this system
    elif [ "$target" = "$toplevel" ]; then
        return 0
    elif [ "$generation" -gt 0 ] && [ "$(system_of "$profiles/system-$generation-link")" = "$toplevel" ]; then
        set -- --switch-generation "$generation"
    else
        set -- --set "$toplevel"
    fi
    words=$(choose_store && exec timeout 300 nix-env -p $profiles/system "$@" 2>&1 9>&-) && return 0
    printf 'Error: setting the system profile: %s\n' "$words"
    say profile-error "${words:-nix-env failed without a message}" >"$dir/boot.why"
    return 1
}

# keep_profile GENERATION: is set_profile for a run that leaves the profile at this generation.
keep_profile() {
    if somebody_has_switched || ! leads_to $profiles/system "$profiles/system-$1-link"; then
        report_superseded
        return 1
    fi
    note_unmade_entry
    return 0
}
