# Reads a hive that colmena's makeHive or hive.nix has evaluated; see default.nix.
hive:
let
  inherit (builtins) any attrNames concatMap elem filter foldl' hasContext intersectAttrs length listToAttrs mapAttrs match tryEval typeOf;

  # Every hive is read by its shape. The schema only decides whether to warn, and what a missing setting means.
  schema = hive.__schema or null;
  isFamiliar = elem schema [ "v0" "v0.20241006" "v0.5" ];

  unreadable = why: throw "deploy-ssh can't read this hive: ${why}; if colmena accepts it, update deploy-ssh or go back to the previous colmena";
  # Checks the attributes of a set against their types, each only when it is used. Any of them may be null.
  typed =
    prefix: types:
    mapAttrs (
      name: value:
      let
        type = if value ? __functor then "lambda" else if value ? outPath || value ? __toString then "string" else typeOf value;
      in
      if elem type [ (types.${name} or type) "null" ] then value else unreadable "${prefix}${name} has the type ${type} instead of ${types.${name}}"
    );
  known = typed "" {
    nodes = "set";
    toplevel = "set";
    metaConfig = "set";
    deploymentConfig = "set";
    deploymentConfigSelected = "lambda";
    evalSelected = "lambda";
    evalSelectedDrvPaths = "lambda";
  } ({ nodes = hive.deploymentConfig or (unreadable "it has neither `nodes` nor `deploymentConfig`"); } // hive);

  # colmena takes only the names from `nodes` (src/nix/hive/mod.rs). In a hive that a flake writes itself, the settings and
  # the systems can differ from what `nodes` has, so `nodes` counts only where the hive has nothing else.
  deploymentOf =
    name:
    if known ? deploymentConfig then
      known.deploymentConfig.${name}
    else if known ? deploymentConfigSelected then
      (known.deploymentConfigSelected [ name ]).${name}
    else
      known.nodes.${name}.config.deployment or (unreadable "it has no `deployment` settings for the node ${name}");
  systemOf =
    name:
    let
      node = known.nodes.${name};
      systems =
        if known ? evalSelected then
          known.evalSelected [ name ]
        else
          known.toplevel or (if node ? config.system.build.toplevel then { ${name} = node.config.system.build.toplevel; } else { });
      refuse = why: { "$refused" = "${why}; correct the hive, or set passthru.deploy-ssh.toplevel in the node"; };
    in
    if !(systems ? ${name}) then
      refuse "the hive has no system for this node"
    # colmena builds one or the other, depending on its --evaluator.
    else if known ? evalSelectedDrvPaths && systems.${name} ? drvPath && (known.evalSelectedDrvPaths [ name ]).${name} or null != systems.${name}.drvPath then
      refuse "the hive's evalSelectedDrvPaths and evalSelected name different systems for this node"
    else
      withoutHiddenUnits name systems.${name};

  # colmena names two units after each key, and NixOS fails to build a unit whose name begins with a dot (generateUnits in
  # nixos/lib/systemd-lib.nix). systemd would ignore such a file anyway, so nothing can depend on these units.
  withoutHiddenUnits =
    name: system:
    let
      node = known.nodes.${name};
      keys = filter isHidden (attrNames ((deploymentOf name).keys or { }));
      units = concatMap (key: [ "${key}-key.service" "${key}-key.path" ]) keys;
      breaks = unit: node.config.systemd.units ? ${unit} && !elem unit node.config.systemd.suppressedSystemUnits;
      isSystemOfNode = (tryEval node).success && node ? extendModules && node.config.system.build.toplevel.drvPath == system.drvPath or null;
    in
    if keys != [ ] && isSystemOfNode && any breaks units then
      (node.extendModules { modules = [ { systemd.suppressedSystemUnits = units; } ]; }).config.system.build.toplevel
    else
      system;
  isHidden = name: match "[.].*" name != null;

  # NixOS's option `passthru` takes any value, so colmena doesn't mind ours. Its own merge would keep only one
  # module's. The module system lists the last module first. An entry of `nodes` may be a placeholder that throws.
  oursOf =
    name:
    let
      node = known.nodes.${name};
      isPlaceholder = !(tryEval node).success;
      definitions = if isPlaceholder then [ ] else node.options.passthru.definitions or [ ];
    in
    concatMap (set: if set ? deploy-ssh then [ set.deploy-ssh ] else [ ]) definitions;

  # Whether a node leaves a setting at colmena's default. Without the module system's priority, only the value can tell.
  hasDefault =
    name: setting: default:
    let
      node = known.nodes.${name};
      priority = if (tryEval node).success then node.options.deployment.${setting}.highestPrio or 1500 else 1500;
    in
    (deploymentOf name).${setting} or (if setting == "targetUser" then null else default) == default && priority >= 1500;

  # colmena's defaults that yield to ours, by our names.
  defaults = {
    buildOnTarget = { setting = "buildOnTarget"; value = false; };
    elevate = { setting = "privilegeEscalationCommand"; value = [ "sudo" "-H" "--" ]; };
    overwrite = { setting = "replaceUnknownProfiles"; value = true; };
    "ssh.user" = { setting = "targetUser"; value = "root"; };
  };

  plain = {
    targetHost = "string";
    targetPort = "int";
    targetUser = "string";
    sshOptions = "list";
    privilegeEscalationCommand = "list";
    buildOnTarget = "bool";
    allowLocalDeployment = "bool";
    replaceUnknownProfiles = "bool";
  };
  settingTypes = plain // { tags = "list"; keys = "set"; };
  neededOfKey = [ "path" "user" "group" "permissions" "uploadAt" ];
  missingIn = set: filter (name: !(set ? ${name}));
  unknownIn = set: names: attrNames (removeAttrs set (names ++ [ "_module" ]));
  isName = text: match "[A-Za-z0-9][A-Za-z0-9_.-]{0,62}" text != null;

  # The name of a key's secret. Names with a leading dot are reserved for deploy-ssh's own files on a host.
  secretName = name: if isHidden name then "dot${name}" else name;

  # A key without its text, which must reach no cache, log or plan.
  readKey =
    ours: name: given:
    let
      key = { text = null; keyFile = null; keyCommand = null; } // given;
      sources = filter (source: source != null) [ key.keyFile key.keyCommand ];
    in
    intersectAttrs { user = null; group = null; permissions = null; uploadAt = null; keyCommand = null; } key
    // {
      missing = missingIn key neededOfKey;
      unknown = unknownIn key (neededOfKey ++ [ "name" "destDir" "text" "keyFile" "keyCommand" ]);
      path = toString (key.path or null);
      keyFile = toString key.keyFile;
      ambiguous = length sources == 2 || sources != [ ] && key.text != null;
      secret = secretName name;
      hasUnit = !isHidden name || known.hiddenKeysHaveUnits or false;
      taken = any (set: set.secrets.${secretName name} or null != null) ours;
    };
in
{
  tool = "colmena";
  slow = true;
  # Whether the value is a hive that this file can read, and not one for hive.nix.
  isEvaluated = hive ? __schema || hive ? nodes && hive ? deploymentConfig;
  names = filter (name: (known.deploymentConfig or known.nodes) ? ${name}) (attrNames known.nodes);
  shared = intersectAttrs { allowApplyAll = null; machinesFile = null; } (known.metaConfig or { }) // {
    unknownSchema = if isFamiliar then null else builtins.toJSON schema;
  };
  # The text of a key, for an evaluation whose answer nobody keeps.
  keyText = node: key: (deploymentOf node).keys.${key}.text;
  node =
    name:
    let
      given = typed "${name}'s deployment." settingTypes (deploymentOf name);
      missing = if isFamiliar then [ ] else missingIn given (attrNames settingTypes);
      # colmena reads the settings as JSON, where a missing value is null.
      deployment = { targetHost = null; tags = [ ]; keys = { }; } // given;
      isManual = deployment.targetHost == null && !elem "targetHost" missing;
      ours = oursOf name;
      keys = mapAttrs (readKey ours) deployment.keys;
      # The contract finds out what the commands of secrets need in the store.
      commands = concatMap (
        name:
        let
          inherit (keys.${name}) secret taken;
          command = keys.${name}.keyCommand;
        in
        if command != null && any hasContext command && isName secret && !taken then [ { name = secret; value = { inherit command; }; } ] else [ ]
      ) (attrNames keys);
    in
    {
      system = systemOf name;
      ours = foldl' (all: set: [ set ] ++ all) [ ] ours;
      fields = { tags = filter isName deployment.tags; secrets = listToAttrs commands; } // (if isManual then { manual = true; } else { });
      settings = intersectAttrs plain deployment // {
        inherit name keys missing;
        unknown = unknownIn given (attrNames settingTypes);
        unset = filter (ours: hasDefault name defaults.${ours}.setting defaults.${ours}.value) (attrNames defaults);
        otherTags = filter (tag: !isName tag) deployment.tags;
      };
    };
}
