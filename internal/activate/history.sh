# Writes the host's history.
#
# input: change - what to add, or nothing

# record_change STEP: adds $change to the host's history; see host.Change. A full disk must not stop a rollback, and the
# reader copes with gaps, so a failure is ignored. The file is cut to its last 100 lines when it has grown to 90 kB.
record_change() {
    local file=/nix/var/deploy-ssh-history number
    [ -n "${change:-}" ] || return 0
    [ -e $file ] || (umask 022 && true >>$file) # a status needs no root
    number=$(readlink /nix/var/nix/profiles/system) number=${number##*system-}
    printf '%s %s %s\n' "$1" "${number%-link}" "$change" >>$file || return 0
    [ "$1" = boot ] && [ "$(stat -c %s $file)" -gt 90000 ] || return 0
    (umask 022 && tail -n 100 $file >$file.new) && mv -f $file.new $file
    rm -f $file.new
} 2>/dev/null
