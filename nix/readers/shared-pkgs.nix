# Lets the named nodes of an evaluated hive share `pkgs`, so that Nix instantiates each package once for all of them. A node
# takes the `pkgs` of an earlier one only if it would have imported nixpkgs with the same arguments itself. In any doubt it
# keeps its own; nix/README.md has the reasons.
names: hive:
let
  inherit (builtins) all attrNames attrValues elem elemAt filter foldl' hasContext head intersectAttrs isAttrs isFloat isList isString;
  inherit (builtins) length listToAttrs mapAttrs match pathExists readFile replaceStrings split tryEval unsafeGetAttrPos;

  unlessItThrows = fallback: value: if (tryEval value).success then value else fallback;
  fileOf = name: set: (unsafeGetAttrPos name set).file or "";
  endsIn = suffix: file: match ".*${suffix}" (toString file) != null;

  # -- which hives and nodes can be extended ----------------------------------

  # How colmena derives these from `nodes`. Only the source tells whether a hive does so, unless we evaluate each node twice.
  derived = {
    toplevel = "lib.mapAttrs[(]_:[a-z]+:[a-z]+.config.system.build.toplevel[)]nodes";
    deploymentConfig = "lib.mapAttrs[(]_:[a-z]+:[a-z]+.config.deployment[)]nodes";
    evalSelected = "[a-z]+:lib.filterAttrs[(][a-z]+:_:elem[a-z]+[)]toplevel";
    evalSelectedDrvPaths = "[a-z]+:lib.mapAttrs[(]_:[a-z]+:[a-z]+.drvPath[)][(]evalSelected[a-z]+[)]";
  };
  source = fileOf "nodes" hive;
  lines = filter isString (split "\n" (replaceStrings [ " " ] [ "" ] (readFile source)));
  isDerived = name: pattern: fileOf name hive == source && match "${name}=${pattern};" (elemAt lines ((unsafeGetAttrPos name hive).line - 1)) != null;
  hasOnlyNodes = intersectAttrs derived hive == { } && !(hive ? deploymentConfigSelected);
  followsNodes = hasOnlyNodes || match "/.*" source != null && pathExists source && all (is: is) (attrValues (mapAttrs isDerived derived));

  # extendModules would lose whatever has replaced a part of the configuration.
  isUnchanged =
    node:
    isAttrs node
    && all (name: endsIn "/lib/modules.nix" (fileOf name node)) [ "config" "options" ]
    && endsIn "/nixos/lib/eval-config.nix" (fileOf "extendModules" node);

  # -- the arguments for nixpkgs ----------------------------------------------

  # Whether == tells a value from all others. It doesn't for 1 and 1.0, for packages, and for strings with a context.
  # A function only equals itself. The depth ends the search in a value that contains itself.
  isComparable =
    depth: value:
    if isAttrs value then
      depth > 0 && !(value ? outPath) && value._type or null != "pkgs" && isComparable depth (attrValues value)
    else if isList value then
      depth > 0 && all (isComparable (depth - 1)) value
    else
      !isFloat value && !(isString value && hasContext value);

  # The defaults follow from the other options, and some of them throw.
  hasDefault = option: option ? default && option.highestPrio == 1500 && unlessItThrows 1 (length option.files) == 1;
  settingOf = name: option: {
    inherit (option) declarations highestPrio;
    definitions =
      if hasDefault option then
        null
      else if name == "pkgs" then # NixOS uses only this function of it
        map (intersectAttrs { appendOverlays = null; }) option.definitions
      else
        option.definitions;
  };

  # All that NixOS's module makes `pkgs` of; null if something else may have a say.
  argumentsOf =
    options:
    let
      file = head options.nixpkgs.overlays.declarations;
      specialArgs = options._module.specialArgs.value;
      foreign = filter (name: !elem file (options.nixpkgs.${name}.declarations or [ ])) (attrNames options.nixpkgs);
      settings = mapAttrs settingOf (removeAttrs options.nixpkgs foreign);
      definers = map (definition: definition.file) (filter (definition: definition.value ? pkgs) options._module.args.definitionsWithLocations);
      isUsual = options ? nixpkgs.overlays && options ? _module.specialArgs && endsIn "/nixos/modules/misc/nixpkgs.nix" file;
      decidesAlone = filter (definer: definer != ownFile) definers == [ file ] && !(specialArgs ? pkgs);
      isKnown = all (setting: setting.declarations == [ file ]) (attrValues settings) && isComparable 12 settings;
    in
    if isUsual && decidesAlone && isKnown then { inherit file settings; lib = intersectAttrs { lib = null; } specialArgs; } else null;

  # That module skips its assertions in a node that borrows `pkgs`, so they must pass in the one that lends it.
  passesAssertions =
    file: node:
    let
      own = filter (definition: definition.file == file) node.options.assertions.definitionsWithLocations;
    in
    own != [ ] && all (definition: all (entry: entry.assertion) definition.value) own;

  # -- the nodes --------------------------------------------------------------

  # A specialisation inherits this module and may have other arguments, so each configuration decides for itself.
  ownFile = "deploy-ssh's module that shares pkgs";
  borrowFrom =
    lenders:
    { options, lib, ... }:
    let
      arguments = argumentsOf options;
      fits = lender: unlessItThrows false (arguments != null && lender.arguments == arguments && passesAssertions arguments.file lender.node);
      lender = foldl' (found: lender: if found == null && fits lender then lender else found) null lenders;
    in
    {
      _file = ownFile;
      _module.args.pkgs = lib.mkIf (lender != null) (lib.mkOverride 99 lender.node._module.args.pkgs);
    };

  withNode =
    earlier: name:
    let
      given = hive.nodes.${name};
      node = if earlier != [ ] && isUnchanged given then given.extendModules { modules = [ (borrowFrom earlier) ]; } else given;
    in
    earlier ++ [ { inherit name node; arguments = if isUnchanged given then argumentsOf node.options else null; } ];
  chosen = foldl' withNode [ ] (filter (name: hive.nodes ? ${name}) names);
in
if length names > 1 && hive ? nodes && followsNodes then
  removeAttrs hive (attrNames derived ++ [ "deploymentConfigSelected" ])
  // { nodes = hive.nodes // listToAttrs (map (entry: { inherit (entry) name; value = entry.node; }) chosen); }
else
  hive
