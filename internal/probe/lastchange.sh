# Follows observe, and adds the history that a deploy needs. That is all of it only if the running system may not be the last good one.
# uses: history.sh notes.sh
# input: toplevel
# optional: current in_profile - set by observe

# last_changes: prints the last change in the host's history that has brought or left $toplevel; see verdict.Rejected.
# If a later line says how the watch of that system ended, it prints that, too.
# The host may still run another system, so it also prints the last watch if that has failed, and the last line of each system whose
# watch has failed or not finished; see verdict.OpenWatch.
# It prints nothing and fails if the last deploy or the running system has failed, or if another tool has moved the profile.
# It does the same if services may have been downgraded; see package stranded.
last_changes() {
    [ ! -r /nix/var/deploy-ssh-history ] || awk -v wanted="\":\"$toplevel\"" -v running="\"system\":\"${current:-}\"" '
        { lines[NR] = $0; name = match($0, /"system":"[^"]*"/) ? substr($0, RSTART, RLENGTH) : "" }
        $1 != "kept" && (index($0, "system" wanted) || index($0, "running" wanted) || index($0, "profile" wanted)) { last = NR; watch = 0 }
        $1 == "kept" && index($0, "system" wanted) && index($0, "\"watch\":") { watch = NR }
        $1 == "kept" && /"purpose":"watch"/ && NR != watch { other = NR; other_name = name }
        $1 != "kept" || /"watch":/ { latest[name] = NR }
        $1 != "kept" || /"purpose":"(outcome|rollback)"/ { has_failed = /"failed":/ }
        $1 == "boot" { is_moved = name != "" && name != running }
        /"purpose":"outcome"/ { is_stranded = /"stranded":/ }
        $1 == "boot" || /"purpose":"outcome"/ && !/"failed":/ { has_left = 0 }
        ($1 == "test" || $1 == "trial") && name != "" && running !~ /""$/ && name != running { has_left = 1 }
        END {
            if (has_failed || is_moved || is_stranded || has_left || lines[latest[running]] ~ /"state":"failed"|"purpose":"failure"/) exit 1
            chosen[last]; chosen[watch]
            if (lines[other] ~ /"state":"failed"/) { chosen[other]; chosen[latest[other_name]] }
            for (name in latest) if (lines[latest[name]] ~ /"state":"(failed|unfinished)"/) chosen[latest[name]]
            for (i = 1; i <= NR; i++) if (i in chosen) print "change", lines[i]
        }' /nix/var/deploy-ssh-history
}

if [ "${current:-}" != "${in_profile:-}" ] || [ -e "$baseline_note" ] || [ -e "$reboot_note" ] || ! last_changes; then
    history
fi
