# Reads a hive that colmena's makeHive or hive.nix has evaluated; see default.nix.
hive:
let
  inherit (builtins) any attrNames concatMap elem filter foldl' hasContext intersectAttrs length listToAttrs mapAttrs match;

  schemas = [ "v0" "v0.20241006" "v0.5" ];
  known =
    if elem hive.__schema schemas then
      hive
    else
      throw "this colmenaHive has the schema ${hive.__schema}, and deploy-ssh reads ${toString schemas}; update deploy-ssh";

  plain = {
    targetHost = null;
    targetPort = null;
    targetUser = null;
    sshOptions = null;
    privilegeEscalationCommand = null;
    buildOnTarget = null;
    allowLocalDeployment = null;
    replaceUnknownProfiles = null;
  };
  isName = text: match "[A-Za-z0-9][A-Za-z0-9_.-]{0,62}" text != null;

  # A key without its text, which must reach no cache, log or plan.
  readKey =
    ours: name: key:
    let
      sources = filter (source: source != null) [ key.keyFile key.keyCommand ];
    in
    {
      inherit (key) user group permissions uploadAt keyCommand;
      path = toString key.path;
      keyFile = toString key.keyFile;
      ambiguous = length sources == 2 || sources != [ ] && key.text != null;
      taken = any (set: set.secrets.${name} or null != null) ours;
    };
in
{
  tool = "colmena";
  slow = true;
  names = attrNames known.nodes;
  shared = intersectAttrs { allowApplyAll = null; machinesFile = null; } (known.metaConfig or { });
  # The text of a key, for an evaluation whose answer nobody keeps.
  keyText = node: key: known.nodes.${node}.config.deployment.keys.${key}.text;
  node =
    name:
    let
      node = known.nodes.${name};
      inherit (node.config) deployment;
      # NixOS's option `passthru` takes any value, so colmena doesn't mind ours. Its own merge would keep only one
      # module's. The module system lists the last module first.
      ours = concatMap (set: if set ? deploy-ssh then [ set.deploy-ssh ] else [ ]) (node.options.passthru.definitions or [ ]);
      keys = mapAttrs (readKey ours) deployment.keys;
      # The contract finds out what the commands of secrets need in the store.
      commands = concatMap (
        name:
        let
          command = keys.${name}.keyCommand;
        in
        if command != null && any hasContext command && isName name && !keys.${name}.taken then [ { inherit name; value = { inherit command; }; } ] else [ ]
      ) (attrNames keys);
    in
    {
      system = node;
      ours = foldl' (all: set: [ set ] ++ all) [ ] ours;
      fields = { tags = filter isName deployment.tags; secrets = listToAttrs commands; } // (if deployment.targetHost == null then { manual = true; } else { });
      settings = intersectAttrs plain deployment // {
        inherit name keys;
        otherTags = filter (tag: !isName tag) deployment.tags;
      };
    };
}
