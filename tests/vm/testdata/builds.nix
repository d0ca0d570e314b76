# Twelve nodes with 200 derivations, one of which fails. Four long builds start last, `pace` seconds apart, and run until the
# file `gate` exists.
{ system, gate, pace }:
let
  inherit (builtins) genList;
  run = name: inputs: script: system name { inherit inputs; args = [ "-c" "${script}; echo >$out" ]; };
  etc = run "etc" (genList (i: run "unit-${toString i}.service" [ ] ":") 178) ":";
  nodes = stem: count: inputs: genList (i: rec {
    name = "${stem}${toString (i + 1)}";
    host = "${name}.invalid";
    toplevel = run "nixos-system-${name}" ([ etc ] ++ inputs) ":";
  }) count;
  web = nodes "web" 4 [ ];
  long = place: name: phase: line:
    let delay = run "etc-${name}" (map (n: n.toplevel) web) "/bin/sleep ${toString (place * pace)}";
    in run name [ delay ] ''
      echo '@nix {"action":"setPhase","phase":"${phase}Phase"}'; echo '${line}'
      until [ -e ${gate} ]; do /bin/sleep 0.2; done'';
in
web
++ nodes "kiosk" 3 [ (long 0 "chromium-141.0" "build" "[8113/52904] CXX obj/v8/heap.o") ]
++ nodes "db" 2 [ (long 1 "postgresql-17.6" "check" "ok 112 - create_index") ]
++ nodes "nas" 1 [ (long 2 "zfs-kernel-2.3.4" "configure" "checking for kernel config...") ]
++ nodes "proxy" 1 [ (long 3 "caddy-2.10.2" "unpack" "source root is source") ]
++ nodes "shop" 1 [ (run "billing-1.5" [ ] "echo 'main.go:12: undefined: tax'; exit 1") ]
