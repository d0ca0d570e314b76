# What the rig's deployer finds at github:NixOS/nixpkgs: the stand-in of tests/vm, and
# with it systems that the rig's hosts can be switched to. `nixosSystem` reads the
# options that tests need; it is no NixOS. The program is "built" by copying the one
# that is tried.
{
  outputs =
    { self }:
    let
      lib = import ./stand-in/lib.nix;
      toplevels = import ./toplevels { };
      systems = [
        "x86_64-linux"
        "aarch64-linux"
        "aarch64-darwin"
      ];
      # The units of those services that have a `script`.
      units =
        services:
        builtins.listToAttrs (
          map (name: {
            name = "${name}.service";
            value = {
              wantedBy = services.${name}.wantedBy or [ ];
              text = "[Service]\nExecStart=/bin/sh -ec '${services.${name}.script}'\n";
            };
          }) (builtins.filter (name: services.${name} ? script) (builtins.attrNames services))
        );
      copied =
        system:
        {
          pname,
          version,
          meta,
          ...
        }:
        derivation {
          name = "${pname}-${version}";
          inherit system;
          builder = "/bin/dash";
          PATH = "/usr/bin:/bin";
          args = [
            "-c"
            "mkdir -p $out/bin && cp /usr/local/lib/deploy-ssh $out/bin/deploy-ssh"
          ];
        }
        // {
          inherit meta pname version;
        };
    in
    {
      lib = lib // {
        nixosSystem =
          { modules, ... }:
          let
            evaluated = lib.evalModules {
              modules = [ { _module.freeformType = lib.types.anything; } ./stand-in/sudo.nix ] ++ modules;
            };
          in
          {
            inherit (evaluated) options;
            config = evaluated.config // {
              system.build.toplevel = toplevels.mkToplevel {
                name = evaluated.config.networking.hostName;
                etc = evaluated.config.environment.etc or { };
                units = units (evaluated.config.systemd.services or { });
              };
            };
          };
      };
      legacyPackages = lib.genAttrs systems (
        system:
        let
          pkgs = import ./stand-in/packages.nix { inherit lib system; };
        in
        pkgs
        // {
          callPackages =
            file: _:
            let
              f = import file;
            in
            f (
              builtins.intersectAttrs (builtins.functionArgs f) (
                pkgs
                // {
                  buildGoModule = copied system;
                  buildGo127Module = copied system;
                }
              )
            );
        }
      );
    };
}
