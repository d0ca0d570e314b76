{
  description = "A fleet that updates itself; see docs/scheduled.md";

  inputs = {
    nixpkgs.url = "github:NixOS/nixpkgs/nixos-26.11";
    deploy-ssh.url = "git+file:///path/to/deploy-ssh"; # a git URL that the deployer can fetch
    deploy-ssh.inputs.nixpkgs.follows = "nixpkgs";
  };

  outputs =
    { nixpkgs, deploy-ssh, ... }:
    let
      host =
        name: module:
        nixpkgs.lib.nixosSystem {
          system = "x86_64-linux";
          modules = [
            ./common.nix
            { networking.hostName = name; }
            module
          ];
        };
    in
    {
      nixosConfigurations = builtins.mapAttrs host {
        staging = { };
        web = { };
        ops = {
          imports = [
            ./deployer.nix
            ./monitoring.nix
          ];
          fleet = {
            package = deploy-ssh.packages.x86_64-linux.default;
            repository = "https://git.example.org/fleet.git";
            notify = "curl -fsS --max-time 30 --data-binary @- https://ntfy.example.org/fleet";
          };
        };
      };

      nodes = import ./nodes.nix;
    };
}
