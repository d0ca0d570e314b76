# The Mac of deploy.sh, which writes runner.json and greeting.
{
  inputs = {
    nixpkgs.url = "github:NixOS/nixpkgs/nixpkgs-26.05-darwin";
    nix-darwin.url = "github:nix-darwin/nix-darwin/nix-darwin-26.05";
    nix-darwin.inputs.nixpkgs.follows = "nixpkgs";
    home-manager.url = "github:nix-community/home-manager/release-26.05";
    home-manager.inputs.nixpkgs.follows = "nixpkgs";
  };

  outputs =
    { nixpkgs, nix-darwin, home-manager, ... }:
    let
      runner = builtins.fromJSON (builtins.readFile ./runner.json);
      greeting = builtins.readFile ./greeting;
      system = {
        nixpkgs.hostPlatform = "aarch64-darwin";
        system.stateVersion = 6;
        environment.etc.greeting.text = greeting;
        # These would replace files of the runner's own.
        nix.enable = false;
        programs.bash.enable = false;
        programs.zsh.enable = false;
        security.pki.installCACerts = false;
      };
      home.home = {
        username = runner.user;
        homeDirectory = runner.home;
        stateVersion = "26.05";
        file.greeting.text = greeting;
      };
    in
    {
      nodes.mac = {
        host = "127.0.0.1";
        ssh = { inherit (runner) user hostKey; key = "${runner.keys}/user"; options = [ "Port=2222" ]; };
        elevate = "sudo";
        toplevel = nix-darwin.lib.darwinSystem { modules = [ system ]; };
        profiles.home = home-manager.lib.homeManagerConfiguration {
          pkgs = nixpkgs.legacyPackages.aarch64-darwin;
          modules = [ home ];
        };
      };
    };
}
