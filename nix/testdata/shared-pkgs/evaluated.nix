# A hive in the form that colmena's makeHive gives it.
lib: given:
let
  inherit (builtins) elem;
in
rec {
  __schema = "v0.5";
  nodes = given;
  toplevel = lib.mapAttrs (_: node: node.config.system.build.toplevel) nodes;
  deploymentConfig = lib.mapAttrs (_: node: node.config.deployment) nodes;
  evalSelected = wanted: lib.filterAttrs (node: _: elem node wanted) toplevel;
  evalSelectedDrvPaths = wanted: lib.mapAttrs (_: system: system.drvPath) (evalSelected wanted);
}
