# Prints the last change in the host's history that has brought or left $toplevel; see verdict.Rejected.
# If a later line says how the watch of that system ended, it prints that, too.
# The host may still run another system, so it also prints the last watch if that has failed, and the last line of each system whose
# watch has failed or not finished; see verdict.OpenWatch.
# input: toplevel

[ ! -r /nix/var/deploy-ssh-history ] || awk -v wanted="\":\"$toplevel\"" '
    { lines[NR] = $0; name = match($0, /"system":"[^"]*"/) ? substr($0, RSTART, RLENGTH) : "" }
    $1 != "kept" && (index($0, "system" wanted) || index($0, "running" wanted) || index($0, "profile" wanted)) { last = NR; watch = 0 }
    $1 == "kept" && index($0, "system" wanted) && index($0, "\"watch\":") { watch = NR }
    $1 == "kept" && /"purpose":"watch"/ && NR != watch { other = NR; other_name = name }
    $1 != "kept" || /"watch":/ { latest[name] = NR }
    END {
        chosen[last]; chosen[watch]
        if (lines[other] ~ /"state":"failed"/) { chosen[other]; chosen[latest[other_name]] }
        for (name in latest) if (lines[latest[name]] ~ /"state":"(failed|unfinished)"/) chosen[latest[name]]
        for (i = 1; i <= NR; i++) if (i in chosen) print "change", lines[i]
    }' /nix/var/deploy-ssh-history || :
