# Option types for node maps in the module system of nixpkgs:
#
#   types = deploy-ssh.lib.types { inherit (nixpkgs) lib; };
#   options.nodes = lib.mkOption { type = types.nodeMap; };
#
# All types and descriptions come from schema.json, so a field that is added there has an option.
# Each text type also has its rule as one `pattern`, so that a form accepts what an evaluation
# accepts. The value of `nodeMap` is a node map for the flake output `nodes`. No toplevel is forced.
{ lib }:
let
  inherit (builtins)
    attrNames
    concatStringsSep
    elem
    filter
    foldl'
    head
    isAttrs
    isInt
    isList
    isString
    mapAttrs
    replaceStrings
    tail
    ;
  inherit (lib) mkOption mkOptionType;
  inherit (lib.types)
    attrsOf
    coercedTo
    either
    lazyAttrsOf
    listOf
    nullOr
    submodule
    ;

  check = import ./check.nix;
  inherit (check) definitions sentence;

  newType =
    name: description: merge: check:
    mkOptionType {
      name = "deploy-ssh-${name}";
      descriptionClass = "composite";
      inherit description merge check;
    };

  # A text under a rule of the schema.
  text =
    rule:
    let
      definition = definitions.${rule};
      refused = ", and none of the keywords ${concatStringsSep ", " (attrNames definition."x-refused")}, which deploy-ssh sets itself";
      admits =
        value:
        if definition."x-store" or false && !(isString value) then
          builtins.typeOf value == "path" || value ? outPath
        else
          isString value && check.admits rule value;
    in
    newType rule (definition.description + (if rule == "option" then refused else "")) lib.mergeEqualOption admits // { pattern = check.pattern rule; };

  # The text types, by the names of their rules.
  texts = mapAttrs (rule: _: text rule) (
    removeAttrs definitions (filter (rule: !(definitions.${rule} ? pattern)) (attrNames definitions))
  );
  inherit (texts) name;

  # Only the program looks at a system, and only at those of selected nodes. The same goes for profiles.
  toplevel = newType "toplevel" "a system: a derivation, a NixOS configuration or a store path" lib.mergeOneOption (_: true);
  package = newType "package" "a home-manager or nix-darwin configuration, a package or a store path" lib.mergeOneOption (
    value: isString value || value ? outPath || value ? config
  );
  profile = submodule {
    options = optionsOf (definitions.profile // { properties = removeAttrs definitions.profile.properties [ "package" ]; }) // {
      package = mkOption {
        type = package;
        description = describe definitions.profile.properties.package;
      };
    };
  };

  # An option is there even without a value, but only a node without `toplevel` shows that it has no system before any
  # system is evaluated.
  withoutMissingSystems =
    nodes:
    let
      trimmed = node: if node.profiles != { } && (builtins.tryEval (node.toplevel == null)).value then removeAttrs node [ "toplevel" ] else node;
    in
    if isList nodes then map trimmed nodes else mapAttrs (_: trimmed) nodes;

  # What no pattern can say.
  other = rule: newType rule definitions.${rule}.description lib.mergeEqualOption;
  inRange = rule: n: isInt n && n >= definitions.${rule}.minimum && n <= definitions.${rule}.maximum;
  others = {
    value = other "value" (_: true);
    module = other "module" isAttrs;
    content = other "content" (content: isString content || isList content || isAttrs content);
    profiles = lazyAttrsOf (coercedTo package (package: { inherit package; }) profile);
    noElevation = other "noElevation" (value: value == false);
    port = other "port" (inRange "port");
    count = other "count" (inRange "count");
    share = other "share" (share: inRange "share" share || texts.share.check share);
    allowance = other "allowance" (allowance: inRange "allowance" allowance || texts.allowance.check allowance);
    rollbackMode = other "rollbackMode" (mode: builtins.isBool mode || texts.rollbackMode.check mode);
    services = either lib.types.bool (listOf texts.service);
    trialMode = other "trialMode" (mode: builtins.isBool mode || texts.trialMode.check mode);
  };

  ruleOf = schema: replaceStrings [ "#/$defs/" ] [ "" ] (schema."$ref" or "");
  # A schema, or the definition that it refers to.
  whole = schema: if schema ? type then schema else definitions.${ruleOf schema} or schema;

  typeOf =
    schema:
    let
      definition = whole schema;
    in
    if others ? ${ruleOf schema} then
      others.${ruleOf schema}
    else if definition ? properties then
      submodule { options = optionsOf definition; }
    else if definition ? items then
      listOf (typeOf definition.items)
    else if isAttrs (definition.additionalProperties or null) then
      attrsOf (typeOf definition.additionalProperties)
    else if definition ? anyOf then
      foldl' (type: form: either type (typeOf form)) (typeOf (head definition.anyOf)) (tail definition.anyOf)
      // (if definition ? title then { description = definition.title; } else { })
    else if definition ? pattern then
      texts.${ruleOf schema}
    else
      {
        boolean = lib.types.bool;
        integer = lib.types.int;
        string = lib.types.str;
      }
      .${head (if isList definition.type then definition.type else [ definition.type ])};

  # The options for all fields that people write. Those that the schema doesn't require may be left out.
  # The settings of a node then inherit those of its map; a step has nothing to inherit from.
  optionsOf =
    definition:
    let
      inherits = !(definition ? required || definition ? default);
    in
    mapAttrs (
      field: schema: if elem field (definition.required or [ ]) then requiredOf schema else optionWith inherits schema
    ) (removeAttrs definition.properties (filter (field: definition.properties.${field}.readOnly or false) (attrNames definition.properties)));
  describe = schema: sentence (schema.description or (whole schema).description);
  requiredOf =
    schema:
    mkOption {
      type = typeOf schema;
      description = describe schema;
    };
  optionOf = optionWith true;
  optionWith =
    inherits: schema:
    let
      type = typeOf schema;
      definition = whole schema;
      empty =
        if definition ? default then
          null
        else if definition ? properties || isAttrs (definition.additionalProperties or null) then
          { }
        else if definition ? items then
          [ ]
        else
          null;
    in
    if empty == null then
      mkOption {
        type = nullOr type;
        default = null;
        description = describe schema + (if inherits then " If null, the value is inherited." else "");
      }
    else
      mkOption {
        inherit type;
        default = empty;
        description = describe schema;
      };

  nodeFields = optionsOf { properties = removeAttrs definitions.node.properties [ "name" "toplevel" ]; } // {
    toplevel = mkOption {
      type = toplevel;
      default = null;
      description = "The system. Only a node with `profiles` may have none.";
    };
  };
  # A node whose options a module may also set.
  nodeWith =
    module:
    submodule {
      imports = [ module ];
      options = nodeFields;
    };
  node = nodeWith { };
  listedNode = submodule {
    options = nodeFields // {
      name = mkOption {
        type = name;
        description = "The node's name.";
      };
    };
  };

  mapDefaults = typeOf definitions.contract.properties.defaults;
  nodeMap = submodule {
    options = {
      nodes = mkOption {
        type = either (listOf listedNode) (attrsOf node);
        apply = withoutMissingSystems;
        description = "The nodes: a list in deploy order, or an attribute set by name.";
      };
      defaults = optionOf definitions.contract.properties.defaults;
      order = mkOption {
        type = nullOr (listOf name);
        default = null;
        description = "Node names in deploy order, when `nodes` is an attribute set.";
      };
      combined = mkOption {
        type = nullOr toplevel;
        default = null;
        description = "One system of all nodes, which `--combined` deploys to the host of the first.";
      };
      rollout = optionOf definitions.contract.properties.rollout;
      recipients = optionOf definitions.contract.properties.recipients;
    };
  };
  environmentMap = submodule {
    options = {
      defaults = optionOf definitions.environment.properties.defaults;
      nodes = mkOption {
        type = attrsOf (typeOf definitions.environmentEntry);
        default = { };
        description = "Settings by node name.";
      };
    };
  };
in
texts
// {
  inherit
    environmentMap
    listedNode
    mapDefaults
    node
    nodeMap
    nodeWith
    toplevel
    withoutMissingSystems
    ;
  deploy = typeOf definitions.deploy;
  elevate = typeOf definitions.elevate;
  entry = typeOf definitions.entry;
  expect = typeOf definitions.expect;
  rollout = typeOf definitions.rollout;
  shared = typeOf definitions.shared;
}
