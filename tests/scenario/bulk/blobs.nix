# A closure of `paths` files that don't refer to each other. Each repeats the same `unique` random bytes `times` times.
{ name, paths, unique, times }:
let
  outputs = builtins.genList (i: if i == 0 then "out" else "o${toString i}") paths;
  blobs = derivation {
    name = "blob-${name}";
    system = builtins.currentSystem;
    builder = "/usr/bin/perl";
    args = [
      "-e"
      ''
        open my $random, '<:raw', '/dev/urandom' or die $!;
        read $random, my $bytes, $ENV{unique} or die $!;
        for my $output (split ' ', $ENV{outputs}) {
            open my $file, '>:raw', $ENV{$output} or die $!;
            print $file $bytes x $ENV{times};
        }
      ''
    ];
    inherit outputs unique times;
  };
in
import ./toplevel.nix name (map (output: blobs.${output}) outputs)
