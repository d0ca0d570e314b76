# What the flake offers to Nix code, in the form of surface_test.go: each thing with the words that hold for it.
let
  inherit (builtins) attrNames concatMap functionArgs isAttrs isFunction listToAttrs;
  lib = import ../vm/stand-in/lib.nix;
  outputs = (import ../../flake.nix).outputs {
    self = outputs;
    nixpkgs.lib = lib;
  };
  types = outputs.lib.types { inherit lib; };

  thing = name: value: [ { inherit name value; } ];
  each = set: f: concatMap (name: f name set.${name}) (attrNames set);

  function =
    path: value:
    thing "nix ${path}" [ (builtins.typeOf value) ]
    ++ (
      if isFunction value then
        each (functionArgs value) (name: optional: thing "nix ${path}(${name})" (if optional then [ "optional" ] else [ ]))
      else
        [ ]
    );

  # These functions check their arguments themselves, so we try each.
  takes =
    name: least: more:
    each more (
      argument: value:
      if (builtins.tryEval (builtins.seq (outputs.lib.${name} or (_: throw "gone") (least // { ${argument} = value; })) true)).success then
        thing "nix lib.${name}(${argument})" [ ]
      else
        [ ]
    );

  # A type is known by the values that it takes.
  samples = {
    bool = true; integer = 22; list = [ ]; set = { }; null = null; empty = ""; word = "web"; sudo = "sudo"; doas = "doas"; path = "/run/file";
  };
  accepted = type: builtins.filter (name: type.check samples.${name}) (attrNames samples);

  # The schema has the types of a map's fields.
  options =
    typed: path: set:
    each (removeAttrs set [ "_module" "_freeformOptions" ]) (
      name: option:
      let
        here = "${path}.${name}";
      in
      if option._type or "" == "option" then
        thing "option ${here}" ((if typed then accepted option.type else [ ]) ++ (if option ? default then [ "optional" ] else [ ]))
        ++ options typed here (option.type.getSubOptions [ ])
      else if isAttrs option then
        options typed here option
      else
        [ ]
    );
  module =
    typed: path: value:
    if isAttrs value then
      concatMap (module typed path) value.imports
    else
      options typed path (import value { inherit lib; pkgs = { }; config = { }; self = { }; }).options.deploy-ssh;
in
listToAttrs (
  concatMap (kind: each outputs.${kind} (name: _: thing "nix ${kind}.${name}" [ ])) [
    "apps" "flakeModules" "nixosModules" "overlays" "packages" "templates"
  ]
  ++ each outputs.lib (name: function "lib.${name}")
  ++ takes "mkNodes" { nodes = { }; } {
    nixosConfigurations = { }; nodes = { }; defaults = { }; order = [ ]; combined = null; recipients = [ ]; rollout = { };
  }
  ++ each types (name: _: thing "nix lib.types.${name}" [ ])
  ++ options false "nodeMap" (types.nodeMap.getSubOptions [ ])
  ++ module true "nixos" outputs.nixosModules.default
  ++ module false "flake-parts" outputs.flakeModules.default
)
