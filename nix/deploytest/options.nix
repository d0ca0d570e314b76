# The arguments of lib.runDeployTest.
{ lib, ... }:
let
  inherit (lib) mkOption types;

  system =
    description:
    mkOption {
      inherit description;
      type = types.submodule {
        options = {
          pkgs = mkOption {
            type = types.raw;
            description = "The nixpkgs of this system, such as `nixpkgs.legacyPackages.x86_64-linux`. Put overlays in `modules`.";
          };
          modules = mkOption {
            type = types.listOf types.raw;
            description = "Its NixOS modules, as for `nixosSystem`.";
          };
          specialArgs = mkOption {
            type = types.lazyAttrsOf types.raw;
            default = { };
            description = "Further arguments of those modules, as for `nixosSystem`.";
          };
        };
      };
    };
in
{
  options = {
    name = mkOption {
      type = types.strMatching "[A-Za-z][A-Za-z0-9_-]*";
      apply =
        name:
        if name == "deployer" then
          throw "deploy-ssh.lib.runDeployTest: `name` can't be \"deployer\", which is the test's other machine"
        else
          name;
      description = "The name of the node and of its machine. In the test script, a `-` becomes `_`.";
    };
    package = mkOption {
      type = types.raw;
      description = "The deploy-ssh that the deployer runs.";
    };
    old = system "The system that the host boots.";
    new = system "The system that is deployed. Its nixpkgs may be another one.";
    node = mkOption {
      type = types.lazyAttrsOf types.raw;
      default = { };
      description = "The node's entry in your node map.";
    };
    defaults = mkOption {
      type = types.lazyAttrsOf types.raw;
      default = { };
      description = "The `defaults` of your node map.";
    };
    deployer = mkOption {
      type = types.raw;
      default = { };
      description = "A NixOS module for the deployer, such as one that adds the programs of your steps.";
    };
    testScript = mkOption {
      type = types.str;
      description = "Python for NixOS's test driver. It runs once both machines have booted, and calls `deploy-ssh` on `deployer`.";
    };
  };
}
