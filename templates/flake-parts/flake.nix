{
  description = "NixOS hosts, deployed over SSH";

  inputs = {
    nixpkgs.url = "github:NixOS/nixpkgs/nixos-26.11";
    flake-parts.url = "github:hercules-ci/flake-parts";
    flake-parts.inputs.nixpkgs-lib.follows = "nixpkgs";
    deploy-ssh.url = "git+file:///path/to/deploy-ssh"; # your checkout, or its git URL
    deploy-ssh.inputs.nixpkgs.follows = "nixpkgs";
  };

  outputs =
    inputs@{ flake-parts, ... }:
    flake-parts.lib.mkFlake { inherit inputs; } {
      imports = [ inputs.deploy-ssh.flakeModules.default ];
      systems = [ "x86_64-linux" ];

      # The systems. Each host's own file has its disks and boot loader.
      flake.nixosConfigurations.web = inputs.nixpkgs.lib.nixosSystem {
        system = "x86_64-linux";
        modules = [
          inputs.deploy-ssh.nixosModules.target
          ./hosts/web.nix
        ];
      };

      # What `deploy-ssh apply` deploys; checked by `nix flake check`.
      deploy-ssh.nodes.web = {
        host = "web.example.org";
        # ssh.port = 2222;

        # Pin the key that `deploy-ssh hostkeys` prints, so that no other machine can pose as this one.
        # ssh.hostKey = "ssh-ed25519 AAAA…";

        # After the first deploy, log in as the user that hosts/web.nix creates:
        # ssh.user = "deploy";
        # elevate = "sudo";
      };
    };
}
