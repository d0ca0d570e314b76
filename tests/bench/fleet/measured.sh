# Runs a command and says its exit code, its seconds, its CPU time as user and system
# seconds, the most KiB that it and its descendants had at one time, and how many these
# were at most. A page that several of them have counts once (Pss, see proc_pid_smaps(5)).
# A second line divides that peak by program. $2 is the pause between readings, in seconds.
began=$(date +%s.%N)
bash -c "exec $1" >/root/bench.out 2>/root/bench.err </dev/null &
pid=$!
perl -e '
my ($top, $pause, $peak, $most, $parts) = (@ARGV, 0, 0, "");
while (kill 0, $top) {
  my (%of, %name, %size, %count);
  for (glob "/proc/[0-9]*") {
    open my $f, "<", "$_/stat" or next;
    my $line = <$f> // next;
    $line =~ /^(\d+) \((.*)\) \S (\d+)/s or next;
    push @{$of{$3}}, $1;
    $name{$1} = $2;
  }
  my @all = ($top);
  for (my $i = 0; $i < @all; $i++) { push @all, @{$of{$all[$i]} // []}; }
  my $sum = 0;
  for my $pid (@all) {
    open my $f, "<", "/proc/$pid/smaps_rollup" or next;
    my ($pss) = map { /^Pss:\s+(\d+)/ } <$f> or next;
    $sum += $pss;
    $size{$name{$pid}} += $pss;
    $count{$name{$pid}}++;
  }
  if ($sum > $peak) {
    $peak = $sum;
    $parts = join ", ", map { "$count{$_} $_: " . int($size{$_} / 1024) } sort keys %size;
  }
  $most = @all if @all > $most;
  select undef, undef, undef, $pause;
}
print "$peak $most\n$parts\n";
' "$pid" "$2" >/root/bench.peak &
sampler=$!
wait "$pid"
status=$?
# bash counts the children that have ended, so this comes before the sampler can.
times >/root/bench.times
ended=$(date +%s.%N)
wait "$sampler"
seconds() { tail -n 1 /root/bench.times | perl -ne 'print join " ", map { /(\d+)m([\d.]+)s/; 60 * $1 + $2 } split'; }
echo "$status $(echo "$began $ended" | perl -ane 'print $F[1]-$F[0]') $(seconds) $(cat /root/bench.peak)"
