{
  description = "NixOS hosts, deployed over SSH";

  inputs = {
    nixpkgs.url = "github:NixOS/nixpkgs/nixos-26.11";
    deploy-ssh.url = "git+file:///path/to/deploy-ssh"; # your checkout, or its git URL
    deploy-ssh.inputs.nixpkgs.follows = "nixpkgs";
  };

  outputs =
    {
      self,
      nixpkgs,
      deploy-ssh,
    }:
    {
      # The systems. Each host's own file has its disks and boot loader.
      nixosConfigurations.web = nixpkgs.lib.nixosSystem {
        system = "x86_64-linux";
        modules = [
          deploy-ssh.nixosModules.target
          ./hosts/web.nix
        ];
      };

      # What `deploy-ssh apply` deploys.
      nodes = import ./nodes.nix;

      # `nix flake check` refuses a node map that deploy-ssh would refuse.
      checks = deploy-ssh.lib.checks self;
    };
}
