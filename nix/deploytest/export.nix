# Turns a node into plain data for the deployer of a test, which can't evaluate the user's flake offline.
# import.nix makes a node map of it again.
{
  name,
  node,
  defaults,
  # What the test has in place of the real host's: its address, its sshd's port, the key file, and its new configuration.
  address,
  port,
  key,
  configuration,
}:
let
  inherit (builtins)
    concatStringsSep
    head
    intersectAttrs
    removeAttrs
    ;
  check = import ../check.nix;

  # Settings that lead to real machines, or to other nodes.
  aboutTheFleet = [
    "dependsOn"
    "expect"
    "fallbackHosts"
    "host"
    "local"
    "manual"
    "optional"
    "profiles"
    "profilesOrder"
  ];
  aboutBuilds = [
    "buildHost"
    "buildOnTarget"
    "remoteEval"
  ];
  orEmpty = set: if set == null then { } else set;
  inTheTest =
    settings:
    removeAttrs settings aboutTheFleet
    // {
      ssh = intersectAttrs { user = null; port = null; } (orEmpty (settings.ssh or null));
      deploy = removeAttrs (orEmpty (settings.deploy or null)) aboutBuilds;
    };

  contract = check.contract {
    defaults = inTheTest defaults;
    nodes.${name} = inTheTest node // {
      host = address;
      toplevel = configuration;
    };
  };
  problems = (import ../validate.nix).contract contract.map;
  lines = map (problem: "\n  ${problem.path}: ${problem.text}") problems;
  inherit (contract) answer;
in
if problems != [ ] then
  throw "deploy-ssh.lib.runDeployTest: the node is refused:${concatStringsSep "" lines}"
else
  {
    defaults = removeAttrs answer.defaults [ "needs" ] // {
      ssh = { inherit key port; } // answer.defaults.ssh;
    };
    node = removeAttrs (head answer.nodes) [ "needs" ];
    toplevel = "${configuration.config.system.build.toplevel}";
  }
