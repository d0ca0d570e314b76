# Prints the last change in the host's history that has brought or left $toplevel; see verdict.Rejected.
# If a later line says how the watch of that system ended, it prints that, too.
# input: toplevel

[ ! -r /nix/var/deploy-ssh-history ] || awk -v wanted="\":\"$toplevel\"" '
    $1 != "kept" && (index($0, "system" wanted) || index($0, "running" wanted) || index($0, "profile" wanted)) { last = $0; watch = "" }
    $1 == "kept" && index($0, "system" wanted) && index($0, "\"watch\":") { watch = $0 }
    END { if (last != "") print "change", last; if (watch != "") print "change", watch }' /nix/var/deploy-ssh-history || :
