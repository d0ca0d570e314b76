# exec_timeout [-k GRACE] SECONDS COMMAND ARG...: becomes GNU's timeout, or a Perl that does the same. It leads a process group,
# passes TERM on to it, and ends with 124 if the time was up. The program is chosen here, so that a later PATH has no say.
# shellcheck disable=SC2016,SC3013,SC2317,SC2329 # Perl expands it; not every script calls both
{
    timer=$(command -v timeout)
    [ ! "$timer" -ef /bin/busybox ] || timer= # its timeout ends no group, and has no status of its own
    case $timer in /*) ;; *) timer=$(command -v perl) && timeout() { (exec_timeout "$@"); } ;; esac
    exec_timeout() {
        case $timer in */timeout) exec "$timer" "$@" ;; '') echo 'the host needs coreutils or Perl' >&2 && exit 125 ;; esac
        exec "$timer" -e 'setpgrp; (undef, $grace) = splice @ARGV, 0, 2 if $ARGV[0] eq "-k";
$SIG{$_} = sub { $late ||= $_[0] eq "ALRM"; kill KILL => $child, -$$ if $told++; $SIG{TERM} = "IGNORE";
kill $_ => $child || (), -$$ for "TERM", "CONT"; alarm $grace } for qw(ALRM TERM HUP INT QUIT);
alarm shift; $child = fork // die "fork: $!\n"; exit 143 if $told && !$child;
$child or exec { $ARGV[0] } @ARGV or warn("$ARGV[0]: $!\n"), exit($! == 2 ? 127 : 126);
waitpid $child, 0; exit($late ? 124 : $? & 127 ? 128 + ($? & 127) : $? >> 8)' -- "$@"
    }
}
