{
  description = "Rehearses a deploy in a NixOS test";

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
    let
      pkgs = nixpkgs.legacyPackages.x86_64-linux;
      # The change under test moves the shop's data.
      oldWeb = import ./web.nix { folder = "/var/lib/shop"; };
      newWeb = import ./web.nix { folder = "/srv/shop"; };
    in
    {
      nodes.web = {
        host = "web.example.org";
        modules = [
          (deploy-ssh.lib.moveData { service = "shop.service"; from = "/var/lib/shop"; to = "/srv/shop"; })
        ];
        after = [
          { name = "shop answers"; check.url = "http://localhost:8080/"; within = "1m"; }
        ];
      };

      checks.x86_64-linux.deploy-web = deploy-ssh.lib.runDeployTest {
        name = "web";
        package = deploy-ssh.packages.x86_64-linux.default;
        node = self.nodes.web;
        old = { inherit pkgs; modules = [ oldWeb ]; };
        new = { inherit pkgs; modules = [ newWeb ]; };
        testScript = ''
          web.succeed("echo 'one teapot' >/var/lib/shop/orders")
          deployer.succeed("deploy-ssh apply web")
          web.succeed("curl --fail http://localhost:8080/orders | grep teapot")
        '';
      };
    };
}
