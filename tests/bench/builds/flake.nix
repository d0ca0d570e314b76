# Six nodes for each row of the benchmark. Evaluations and builds sleep, so that the processors don't matter.
{
  outputs = _:
    let
      run = name: script: more: derivation ({
        inherit name;
        system = "@platform@";
        builder = "/bin/sh";
        PATH = "@path@";
        args = [ "-c" script ];
      } // more);
      # Importing this takes three seconds of the evaluation.
      slowly = node: import (run "${node}.nix" "sleep 3; echo 1 >$out" { allowSubstitutes = false; });
      fleet = parts: map (name: {
        inherit name;
        toplevel = run "nixos-system-${name}-${toString (slowly name)}" "echo ${toString (parts name)} >$out" { };
      }) [ "a" "b" "c" "d" "e" "f" ];
      each = count: make: builtins.genList (i: make (toString i)) count;
      rows = {
        compiles = fleet (node: each 2 (i: run "package-${node}-1.${i}" "sleep 10; echo >$out" { }));
        configures = fleet (node: each 8 (i: run "unit-${node}${i}.service" "sleep 0.2; echo >$out" { }));
        downloads = fleet (node: each 4 (i: run "cached-${node}-1.${i}" "echo $name >$out" { }));
      };
    in
    rows // { all = builtins.mapAttrs (row: nodes: run row "echo ${toString (map (n: n.toplevel) nodes)} >$out" { }) rows; };
}
