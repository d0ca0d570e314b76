# Evaluates colmena's raw output `colmena`, or a hive.nix, to the form that colmena.nix reads. The units for keys are
# ours, so a system with keys is another store path than colmena's.
given:
let
  inherit (builtins) attrNames isFunction isList isPath mapAttrs removeAttrs;

  call = f: argument: if isFunction f || f ? __functor then f argument else f;
  hive = call given { };
  meta = hive.meta or hive.network or { };

  packagesOf =
    nixpkgs:
    if isPath nixpkgs || nixpkgs ? outPath then
      packagesOf (import nixpkgs)
    else if isFunction nixpkgs then
      nixpkgs { overlays = [ ]; }
    else
      nixpkgs;
  shared = packagesOf (meta.nixpkgs or <nixpkgs>);

  # Modules may read these options as well as set them.
  deployment =
    { name, lib, ... }:
    let
      inherit (lib.types) attrsOf bool enum ints listOf nullOr path str submodule;
      option = type: default: lib.mkOption { inherit type default; };
      key = { name, config, ... }: {
        options = {
          name = option str name;
          text = option (nullOr str) null;
          keyFile = option (nullOr path) null;
          keyCommand = option (nullOr (listOf str)) null;
          destDir = option path "/run/keys";
          path = option path "${config.destDir}/${config.name}";
          user = option str "root";
          group = option str "root";
          permissions = option str "0600";
          uploadAt = option (enum [ "pre-activation" "post-activation" ]) "pre-activation";
        };
      };
    in
    {
      options.deployment = {
        targetHost = option (nullOr str) name;
        targetPort = option (nullOr ints.unsigned) null;
        targetUser = option (nullOr str) "root";
        sshOptions = option (listOf str) [ ];
        privilegeEscalationCommand = option (listOf str) [ "sudo" "-H" "--" ];
        tags = option (listOf str) [ ];
        keys = option (attrsOf (submodule key)) { };
        buildOnTarget = option bool false;
        allowLocalDeployment = option bool false;
        replaceUnknownProfiles = option bool true;
      };
    };

  # KEY-key.service becomes active when the key is there and has its owner, whom the same activation may have created.
  keyUnits =
    { config, lib, ... }:
    let
      # systemd ignores a unit file whose name begins with a dot. The prefix is that of secretName in colmena.nix.
      unitName = name: if builtins.match "[.].*" name != null then "dot${name}-key" else "${name}-key";
      each = unit: lib.mapAttrs' (name: key: lib.nameValuePair (unitName name) (unit key (toString key.path))) config.deployment.keys;
    in
    {
      systemd.paths = each (_: path: { wantedBy = [ "paths.target" ]; pathConfig.PathExists = path; });
      systemd.services = each (key: path: {
        serviceConfig = { Type = "oneshot"; RemainAfterExit = true; };
        script = ''
          until [ -e ${lib.escapeShellArg path} ]; do sleep 0.5; done
          chown -h ${lib.escapeShellArgs [ "${key.user}:${key.group}" path ]}
        '';
      });
    };

  evaluate =
    first: name: own:
    let
      pkgs = if meta ? nodeNixpkgs.${name} then packagesOf meta.nodeNixpkgs.${name} else shared;
      packages = { lib, ... }: {
        nixpkgs.overlays = lib.mkBefore pkgs.overlays;
        nixpkgs.config = lib.mkBefore pkgs.config;
      };
    in
    import (pkgs.path + "/nixos/lib/eval-config.nix") {
      inherit (pkgs.stdenv.hostPlatform) system;
      modules = [ packages deployment keyUnits (hive.defaults or { }) ] ++ first ++ (if isList own then own else [ own ]);
      specialArgs = { inherit name; nodes = neighbours; } // meta.specialArgs or { } // meta.nodeSpecialArgs.${name} or { };
    };
  modules = removeAttrs hive [ "meta" "network" "defaults" ];
  # What a node sees of the others. The check for unknown options would force too much of them.
  neighbours = mapAttrs (evaluate [ { _module.check = false; } ]) modules;

  unknown = attrNames (removeAttrs meta [ "name" "description" "nixpkgs" "nodeNixpkgs" "specialArgs" "nodeSpecialArgs" "machinesFile" "allowApplyAll" ]);
in
{
  __schema = "v0.5";
  metaConfig = meta;
  hiddenKeysHaveUnits = true;
  nodes = if unknown == [ ] then mapAttrs (evaluate [ ]) modules else throw "the hive's `meta` has no option ${toString unknown}";
}
