# Hives that a flake writes itself, without colmena's makeHive.
let
  inherit (builtins) mapAttrs toJSON;
  system = name: { type = "derivation"; inherit name; drvPath = "/nix/store/${name}.drv"; };
  configuration = {
    options.passthru.definitions = [ { deploy-ssh.optional = true; } ];
    config.system.build.toplevel = system "of-nodes";
    config.deployment = { targetHost = "of-nodes"; keys.token = key "of nodes"; };
  };
  key = text: { inherit text; path = "/run/keys/token"; user = "root"; group = "root"; permissions = "0600"; uploadAt = "pre-activation"; };
  hive = rec {
    __schema = "v0.5";
    nodes.web = configuration;
    toplevel.web = system "of-toplevel";
    deploymentConfig.web = { targetHost = "of-the-hive"; keys.token = key "of the hive"; };
    deploymentConfigSelected = _: deploymentConfig;
    evalSelected = _: { web = system "selected"; };
    evalSelectedDrvPaths = names: mapAttrs (_: drv: drv.drvPath) (evalSelected names);
  };

  case = given: want: {
    inherit want;
    got =
      let
        reader = import ../readers/colmena.nix given;
        node = reader.node "web";
      in
      "${toString reader.names}: ${node.system.name or node.system."$refused"} on ${node.settings.targetHost}, key ${reader.keyText "web" "token"}, ${toJSON node.ours} ${toJSON node.settings.keys}";
  };
  withHiddenKey = toplevel: hive // {
    deploymentConfig.web = hive.deploymentConfig.web // { keys = hive.deploymentConfig.web.keys // { ".env" = key "hidden"; }; };
    nodes.web = {
      config = { system.build = { inherit toplevel; }; systemd = { units.".env-key.path" = { }; suppressedSystemUnits = [ ]; }; };
      extendModules = { modules }: { config.system.build.toplevel = system "without ${toString (builtins.head modules).systemd.suppressedSystemUnits}"; };
    };
  };
  usual = "^web: selected on of-the-hive, key of the hive, ";
in
{
  "other settings and systems than in nodes" = case hive ''${usual}..?"optional":true'';
  "nodes without the options of colmena" = case (hive // { nodes.web.config = { }; }) usual;
  "only names in nodes" = case (hive // { nodes.web = null; }) usual;
  "placeholders in nodes" = case (hive // { nodes.web = throw "unused"; }) usual;
  "a node without settings" = case (hive // { nodes = hive.nodes // { installer = configuration; }; }) usual;
  "settings only by selection" = case (removeAttrs hive [ "deploymentConfig" ]) usual;
  "systems only in toplevel" = case (removeAttrs hive [ "evalSelected" "evalSelectedDrvPaths" ]) "^web: of-toplevel on";
  "nothing but nodes" = case { inherit (hive) __schema nodes; } "^web: of-nodes on of-nodes, key of nodes";
  "units that NixOS can't build" = case (withHiddenKey (system "selected")) "^web: without .env-key.service .env-key.path on";
  "such units in another system than the selected one" = case (withHiddenKey (system "of-nodes")) usual;
  "no system" = case (hive // { evalSelected = _: { }; }) "has no system for this node";
  "two systems" = case (hive // { evalSelectedDrvPaths = _: { web = "/nix/store/other.drv"; }; }) "name different systems";
}
