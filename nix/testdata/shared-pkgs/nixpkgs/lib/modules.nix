# As much of the module system as shared-pkgs.nix looks at. Conditions and priorities only work on an option's whole value.
let
  inherit (builtins) attrNames concatMap filter foldl' head isFunction isPath length mapAttrs zipAttrsWith;

  lib = rec {
    mkIf = condition: content: { _type = "if"; inherit condition content; };
    mkOverride = priority: content: { _type = "override"; inherit priority content; };
    mkForce = mkOverride 50;
    mkDefault = mkOverride 1000;
    mkOptionDefault = mkOverride 1500;
    mkBefore = value: value;
    mkOption = option: option;
    inherit mapAttrs evalModules;
    filterAttrs = keeps: set: removeAttrs set (filter (name: !keeps name set.${name}) (attrNames set));
  };

  discharge =
    definition:
    let
      inherit (definition) value;
    in
    if value._type or null == "if" then
      (if value.condition then discharge (definition // { value = value.content; }) else [ ])
    else if value._type or null == "override" then
      [ (definition // { inherit (value) priority; value = value.content; }) ]
    else
      [ (definition // { priority = 100; }) ];
  optionOf =
    given:
    let
      all = concatMap discharge given;
    in
    rec {
      highestPrio = foldl' (best: d: if d.priority < best then d.priority else best) 9999 all;
      definitionsWithLocations = filter (d: d.priority == highestPrio) all;
      definitions = map (d: d.value) definitionsWithLocations;
      files = map (d: builtins.seq d.value d.file) definitionsWithLocations;
      isDefined = definitions != [ ];
    };
  single = values: if length values == 1 then head values else throw "defined ${toString (length values)} times";

  evalModules =
    { modules, specialArgs }:
    let
      arguments = { inherit lib options extendModules; inherit (result) config; inherit (result._module.args) pkgs; } // specialArgs;
      collect =
        file: module:
        if isPath module then
          collect (toString module) (import module)
        else if isFunction module then
          collect file (module arguments)
        else
          [ { file = module._file or file; options = module.options or { }; config = module.config or module; } ] ++ concatMap (collect file) (module.imports or [ ]);
      collected = concatMap (collect "<unknown-file>") modules;
      # The values that the modules have at a place, which `select` returns as a list of at most one.
      find = select: concatMap (module: map (value: { inherit (module) file; inherit value; }) (select module)) collected;
      defined = group: name: find (module: if module.config ? ${group}.${name} then [ module.config.${group}.${name} ] else [ ]);
      definedAtTop = name: optionOf (find (module: if module.config ? ${name} then [ module.config.${name} ] else [ ]));
      byName = definitions: zipAttrsWith (_: all: all) (map (d: mapAttrs (_: value: d // { inherit value; }) d.value) definitions);
      declare =
        name: declarations:
        let
          declared = foldl' (all: d: all // d.value) { } declarations;
          default = if declared ? default then [ { inherit (head declarations) file; value = lib.mkOptionDefault declared.default; } ] else [ ];
        in
        declared // optionOf (default ++ defined "nixpkgs" name) // { declarations = map (d: d.file) declarations; };

      options = {
        nixpkgs = mapAttrs declare (byName (find (module: [ (module.options.nixpkgs or { }) ])));
        assertions = definedAtTop "assertions";
        _module.args = optionOf (defined "_module" "args");
        _module.specialArgs.value = specialArgs;
      };
      extendModules = more: evalModules { modules = modules ++ more.modules; inherit specialArgs; };
      children = concatMap builtins.attrValues (definedAtTop "specialisation").definitions;
      result = {
        inherit options extendModules;
        _module.args = mapAttrs (_: all: single (optionOf all).definitions) (byName options._module.args.definitionsWithLocations);
        config.deployment = { };
        config.system.build.toplevel =
          assert builtins.all (builtins.all (entry: entry.assertion)) options.assertions.definitions;
          derivation {
            name = "system";
            system = "none";
            builder = arguments.pkgs.hello;
            children = map (child: (extendModules { modules = [ child.configuration { specialisation = lib.mkForce { }; } ]; }).config.system.build.toplevel) children;
          };
      };
    in
    result;
in
lib
