{
  description = "A home, a Mac, and a program on any Linux with Nix";

  inputs = {
    nixpkgs.url = "github:NixOS/nixpkgs/nixos-26.11";
    home-manager.url = "github:nix-community/home-manager/release-26.11";
    home-manager.inputs.nixpkgs.follows = "nixpkgs";
    nix-darwin.url = "github:nix-darwin/nix-darwin/nix-darwin-26.11";
    nix-darwin.inputs.nixpkgs.follows = "nixpkgs";
  };

  outputs =
    {
      self,
      nixpkgs,
      home-manager,
      nix-darwin,
    }:
    let
      pkgs = nixpkgs.legacyPackages.x86_64-linux;
    in
    {
      homeConfigurations.ann = home-manager.lib.homeManagerConfiguration {
        inherit pkgs;
        modules = [
          {
            home.username = "ann";
            home.homeDirectory = "/home/ann";
            home.stateVersion = "26.11";
            home.file.".plan".text = "Deploy more often.\n";
          }
        ];
      };

      darwinConfigurations.mac = nix-darwin.lib.darwinSystem {
        modules = [
          {
            nixpkgs.hostPlatform = "aarch64-darwin";
            system.stateVersion = 6;
          }
        ];
      };

      nodes = {
        defaults.ssh.user = "ann";

        # Both profiles belong to the login user, so they need no root.
        nodes.desk = {
          host = "desk.example.org";
          profiles.home = self.homeConfigurations.ann;
          profiles.hello = {
            package = pkgs.hello;
            activate = "./bin/hello";
          };
        };

        nodes.mac = {
          host = "mac.example.org";
          elevate = "sudo";
          deploy.buildOnTarget = true;
          profiles.system = self.darwinConfigurations.mac;
        };
      };
    };
}
