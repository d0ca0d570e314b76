# Each case says whose `pkgs` a node gets, and checks that its system is the one that it has without sharing.
let
  inherit (builtins) filter getEnv head intersectAttrs mapAttrs tryEval;
  share = import ../../readers/shared-pkgs.nix;
  read = import ../../readers/colmena.nix;

  isReal = getEnv "NIXPKGS" != "";
  nixpkgs = if isReal then /. + getEnv "NIXPKGS" else ./nixpkgs;
  packages = more: import nixpkgs ({ system = "x86_64-linux"; config = { }; overlays = [ ]; } // more);
  marking = mark: _: prev: { hello = prev.hello.overrideAttrs { "mark_${mark}" = mark; }; };
  unfree = _: prev: { hello = prev.hello.overrideAttrs (if isReal then { meta = prev.hello.meta // { license = lib.licenses.unfree; }; } else { }); };
  base = packages { overlays = [ (marking "hive") unfree ]; config.allowUnfreePredicate = package: package.pname == "hello"; };
  inherit (base) lib;

  defaults = { pkgs, ... }: {
    boot.isContainer = true;
    documentation.enable = false;
    system.stateVersion = "26.11";
    environment.systemPackages = [ pkgs.hello ];
  };
  common = { nixpkgs.overlays = [ (marking "common") ]; };
  inFunction = { name, ... }: { nixpkgs.overlays = [ (marking name) ]; };
  given = { nixpkgs = { pkgs = base; config = lib.mkForce { }; }; };
  on = system: { nixpkgs.hostPlatform = system; };
  contradictory = { nixpkgs = { hostPlatform = "x86_64-linux"; localSystem.system = "x86_64-linux"; }; };
  redeclaring.options.nixpkgs.overlays = lib.mkOption { apply = all: all ++ [ (marking "applied") ]; };
  other = packages { overlays = [ (marking "other") ]; };

  # A node comes `after` others, which are `first` by default. `from` is the one whose pkgs it gets, if not its own.
  nodes = {
    first.after = [ ];
    equal.from = "first";
    broken = { module.nixpkgs.config = throw "a slip"; fails = true; };
    after-broken = { after = [ "broken" "first" ]; from = "first"; };
    overlay.module = common;
    same-overlay = { module = common; after = [ "first" "overlay" ]; from = "overlay"; };
    overlay-by-name.module = inFunction;
    other-overlay-by-name = { module = inFunction; after = [ "overlay-by-name" ]; };
    other-predicate = { module.nixpkgs.config = lib.mkForce { allowUnfreePredicate = _: false; }; fails = isReal; };
    other-nixpkgs = { };
    same-other-nixpkgs = { after = [ "first" "other-nixpkgs" ]; from = "other-nixpkgs"; };
    intel.module = on "x86_64-linux";
    arm = { module = on "aarch64-linux"; after = [ "intel" ]; };
    same-arm = { module = on "aarch64-linux"; after = [ "intel" "arm" ]; from = "arm"; };
    cross = { module.nixpkgs = { hostPlatform = "aarch64-linux"; buildPlatform = "x86_64-linux"; }; after = [ "arm" ]; };
    given.module = given;
    same-given = { module = given; after = [ "given" ]; from = "given"; };
    other-given = { module.nixpkgs = given.nixpkgs // { pkgs = other; }; after = [ "given" ]; };
    specialised = { module.specialisation = { same.configuration = { }; other.configuration = common; }; from = "first"; };
    container = { module.containers.inner.config.imports = [ defaults common ]; from = "first"; };
    reads-another = { module = { nodes, ... }: { environment.etc.other.source = nodes.overlay.pkgs.hello; }; from = "first"; };
    forced-pkgs.module._module.args.pkgs = lib.mkForce other;
    after-forced-pkgs.after = [ "forced-pkgs" ];
    conflicting-pkgs = { module._module.args.pkgs = other; fails = true; };
    special-pkgs = { };
    special-lib = { };
    redeclared.module = redeclaring;
    same-redeclared = { module = redeclaring; after = [ "redeclared" ]; };
    assertion = { module = contradictory; fails = true; };
    same-assertion = { module = contradictory; after = [ "assertion" ]; fails = true; };
    integer.module.nixpkgs.config.number = 1;
    float = { module.nixpkgs.config.number = 1.0; after = [ "integer" ]; };
    string.module.nixpkgs.config.text = builtins.unsafeDiscardStringContext "${other.hello}";
    string-with-context = { module.nixpkgs.config.text = "${other.hello}"; after = [ "string" ]; };
    package.module.nixpkgs.config.package = other.hello;
    changed-package = { module.nixpkgs.config.package = other.hello // { more = true; }; after = [ "package" ]; };
    cycle.module.nixpkgs.config.cycle = let cycle = [ cycle ]; in cycle;
  };
  # Each case has a hive of its own, so that Nix can free its systems.
  newHive = _: import ../../readers/hive.nix (mapAttrs (_: node: node.module or { }) nodes // {
    inherit defaults;
    meta.nixpkgs = base;
    meta.nodeNixpkgs = { other-nixpkgs = other; same-other-nixpkgs = other; };
    meta.nodeSpecialArgs = { special-pkgs.pkgs = other; special-lib.lib = lib // { more = true; }; };
  });

  attempt = value: if (tryEval value).success then value else null;
  # A function is only equal to itself, so it identifies an instance of nixpkgs.
  instanceIn = hive: name: attempt (intersectAttrs { appendOverlays = null; } hive.nodes.${name}.pkgs);
  systemIn = hive: name: attempt ((read hive).node name).system.drvPath;
  outcome =
    hive: earlier: name:
    let
      shared = share (earlier ++ [ name ]) hive;
      lenders = filter (lender: instanceIn shared lender == instanceIn shared name) earlier;
      system = systemIn hive name;
    in
    if systemIn shared name != system then "another system" else if system == null then "fails" else head (lenders ++ [ name ]);

  ofNode = name: node: {
    got = outcome (newHive name) (node.after or [ "first" ]) name;
    want = "^${if node.fails or false then "fails" else node.from or name}$";
  };

  evaluated = import ./evaluated.nix lib;
  changed = nodes: nodes // { equal = nodes.equal // { inherit (nodes.overlay) config; }; };
  ofHive = from: make: { got = outcome (make (newHive make).nodes) [ "first" ] "equal"; want = "^${from}$"; };
in
mapAttrs ofNode nodes
// {
  "colmena's hive" = ofHive "first" evaluated;
  "a hive with other systems" = ofHive "equal" (nodes: evaluated nodes // {
    evalSelected = (evaluated (changed nodes)).evalSelected;
    evalSelectedDrvPaths = (evaluated (changed nodes)).evalSelectedDrvPaths;
  });
  "a hive with other nodes" = ofHive "equal" (nodes: evaluated (changed nodes) // { inherit nodes; });
  "a hive that is written by hand" = ofHive "equal" (nodes: { inherit nodes; toplevel = (evaluated (changed nodes)).toplevel; });
  "a configuration that was changed afterwards" = ofHive "equal" (nodes: evaluated (changed nodes));
}
