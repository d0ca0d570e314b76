# Looks at the processes of Nix and zstd twenty times a second until its input ends, and then prints the
# largest VmHWM in bytes, or with the argument "private" the largest sum of RssAnon.
# It misses what a process takes after the last look at it.
use strict;
use warnings;

my $peak = 0;
vec( my $input = '', fileno STDIN, 1 ) = 1;
until ( select( my $ready = $input, undef, undef, 0.05 ) > 0 ) {
    my $sum = 0;
    opendir my $proc, '/proc' or die "/proc: $!";
    for my $pid ( grep {/^\d+$/} readdir $proc ) {
        open my $file, '<', "/proc/$pid/status" or next;
        sysread $file, my $status, 4096 or next;
        my ( $largest, $private ) = $status =~ /\AName:\s+(?:nix|zstd).*^VmHWM:\s+(\d+).*^RssAnon:\s+(\d+)/ms or next;
        $sum += $private;
        my $kib = $ARGV[0] eq 'private' ? $sum : $largest;
        $peak = $kib if $kib > $peak;
    }
}
print $peak * 1024;
