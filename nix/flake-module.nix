# A module for flake-parts: `deploy-ssh` becomes the flake's node map, checked.
#
#   imports = [ deploy-ssh.flakeModules.default ];
#   deploy-ssh.nodes.web = { host = "web.example.org"; tags = [ "eu" ]; };
#
# Each entry changes the fields that it sets in another tool's node of its name,
# or else takes the flake's NixOS configuration of that name.
{
  config,
  lib,
  self,
  ...
}:
let
  inherit (lib) mkOption types;
  deploy-ssh = import ./lib.nix;
  ours = deploy-ssh.types { inherit lib; };
  cfg = config.deploy-ssh;
  map =
    { inherit (cfg) defaults order recipients rollout; }
    // (if cfg.nodes == { } then { } else { inherit (cfg) nodes; })
    // (if cfg.combined == null then { } else { inherit (cfg) combined; });

  # This decides which outputs the flake has, so it must not look into secrets, facts or steps, which may refer to `self`.
  isSet = value: !builtins.elem value [ null [ ] { } ];
  anySet = set: builtins.any isSet (builtins.attrValues set);
  hasSettings =
    anySet cfg.rollout
    || cfg.recipients != [ ]
    || anySet (removeAttrs cfg.defaults [ "deploy" "ssh" ])
    || anySet cfg.defaults.deploy or { }
    || anySet cfg.defaults.ssh or { };

  # An entry for another tool's node must not have a system. Without profiles, any other entry needs none either.
  mayExtend =
    name: node:
    cfg.attribute == "nodes"
    && (if node.profiles == { } then (import ./check.nix).hasOtherMap self else self ? colmenaHive.nodes.${name} || self ? colmena.${name} || self ? deploy.nodes.${name});
  withoutDefaultSystem = name: node: if mayExtend name node && node.toplevel or null == null then removeAttrs node [ "toplevel" ] else node;
in
{
  options.deploy-ssh = {
    nodes = mkOption {
      type = types.attrsOf (
        ours.nodeWith (
          { config, name, ... }:
          {
            config.toplevel = lib.mkDefault (
              if config.profiles ? system || mayExtend name config then
                null
              else
                self.nixosConfigurations.${name} or (
                  if config.profiles != { } then
                    null
                  else if builtins.elem name [ "defaults" "rollout" ] then
                    throw "deploy-ssh.nodes.${name} is not a node; write deploy-ssh.${name}"
                  else
                    throw "deploy-ssh.nodes.${name}: there is no nixosConfigurations.${name}; add it, `toplevel` or `profiles`"
                )
            );
          }
        )
      );
      default = { };
      apply = nodes: builtins.mapAttrs withoutDefaultSystem (ours.withoutMissingSystems nodes);
      description = "The nodes by name.";
    };
    defaults = mkOption {
      type = ours.mapDefaults;
      default = { };
      description = "Default settings for all nodes.";
    };
    rollout = mkOption {
      type = ours.rollout;
      default = { };
      description = "How `apply` and `rollback` work through the nodes. Flags override these settings.";
    };
    order = mkOption {
      type = types.nullOr (types.listOf ours.name);
      default = null;
      description = "Node names in deploy order. By default, nodes are sorted by name.";
    };
    combined = mkOption {
      type = types.nullOr ours.toplevel;
      default = null;
      description = "One system of all nodes, which `--combined` deploys to the host of the first.";
    };
    recipients = mkOption {
      type = types.listOf ours.recipient;
      default = [ ];
      description = "The public keys of those who can read the map's secrets: `deploy-ssh secrets edit` encrypts age files for them.";
    };
    attribute = mkOption {
      type = ours.name;
      default = "nodes";
      description = "The flake's output that the node map becomes. To use one other than `nodes`, name it after the command, as in `deploy-ssh list .#staging`.";
    };
  };

  config = lib.mkIf (cfg.nodes != { } || hasSettings) {
    flake.${cfg.attribute} = map;
    perSystem =
      { system, ... }:
      {
        checks = (deploy-ssh.checks map).${system} or { };
      };
  };
}
