# Reads a hive that colmena's makeHive or hive.nix has evaluated; see default.nix.
hive:
let
  inherit (builtins) attrNames concatMap elem filter foldl' intersectAttrs match;

  schemas = [ "v0" "v0.20241006" "v0.5" ];
  known =
    if elem hive.__schema schemas then
      hive
    else
      throw "this colmenaHive has the schema ${hive.__schema}, and deploy-ssh reads ${toString schemas}; update deploy-ssh";

  # Of a key we read only its name: its text must reach no cache, log or plan.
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
  selectable = tag: match "[A-Za-z0-9][A-Za-z0-9_.-]{0,62}" tag != null;
in
{
  tool = "colmena";
  names = attrNames known.nodes;
  shared = intersectAttrs { allowApplyAll = null; machinesFile = null; } (known.metaConfig or { });
  node =
    name:
    let
      node = known.nodes.${name};
      inherit (node.config) deployment;
      # NixOS's option `passthru` takes any value, so colmena doesn't mind ours. Its own merge would keep only one
      # module's. The module system lists the last module first.
      ours = concatMap (set: if set ? deploy-ssh then [ set.deploy-ssh ] else [ ]) (node.options.passthru.definitions or [ ]);
    in
    {
      system = node;
      ours = foldl' (all: set: [ set ] ++ all) [ ] ours;
      fields = { tags = filter selectable deployment.tags; } // (if deployment.targetHost == null then { manual = true; } else { });
      settings = intersectAttrs plain deployment // {
        keys = attrNames deployment.keys;
        keyUnits = !(known ? withoutKeyUnits);
        otherTags = filter (tag: !selectable tag) deployment.tags;
      };
    };
}
