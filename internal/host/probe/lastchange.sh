# Prints the last change in the host's history that has brought or left $toplevel; see verdict.Rejected.
# If a later line says how the watch of that system ended, it prints that, too.
# Before these comes the last watch of another system if it has failed, because the host may still run that.
# input: toplevel

[ ! -r /nix/var/deploy-ssh-history ] || awk -v wanted="\":\"$toplevel\"" '
    $1 != "kept" && (index($0, "system" wanted) || index($0, "running" wanted) || index($0, "profile" wanted)) { last = $0; watch = "" }
    $1 == "kept" && index($0, "system" wanted) && index($0, "\"watch\":") { watch = $0 }
    $1 == "kept" && /"purpose":"watch"/ && $0 != watch { other = $0 }
    END { if (other ~ /"state":"failed"/) print "change", other }
    END { if (last != "") print "change", last; if (watch != "") print "change", watch }' /nix/var/deploy-ssh-history || :
