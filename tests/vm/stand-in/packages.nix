# The packages and builders of nixpkgs that this project uses.
{ lib, system }:
let
  inherit (builtins)
    attrNames
    functionArgs
    intersectAttrs
    isFunction
    mapAttrs
    removeAttrs
    toJSON
    ;

  # A derivation that nobody should build; each attribute of it is evaluated.
  inert =
    name: attributes:
    derivation (
      {
        inherit name system;
        builder = "/bin/sh";
        args = [
          "-c"
          "echo 'the stand-in for nixpkgs builds nothing' >&2; exit 1"
        ];
      }
      // attributes
    );

  # Arguments in nixpkgs' builders that are no attributes of the derivation itself.
  mkDerivation =
    {
      pname,
      version,
      src,
      meta ? { },
      env ? { },
      ...
    }@args:
    inert "${pname}-${version}" (
      removeAttrs args [
        "meta"
        "env"
      ]
      // env
    )
    // {
      inherit meta;
    };

  buildGoModule =
    { vendorHash, ... }@args:
    let
      vendor = derivation {
        name = "vendor";
        inherit system;
        builder = "/bin/sh";
        outputHashMode = "recursive";
        # As in nixpkgs, where the hash names its own algorithm.
        outputHash = vendorHash;
      };
    in
    mkDerivation (args // { goModules = vendor; });

  # A machine of NixOS, as far as it can be without NixOS.
  machine =
    node: others: module:
    lib.evalModules {
      modules = [
        ./sudo.nix
        # The other options of NixOS are unknown here.
        {
          _module.freeformType = lib.types.anything;
          networking.hostName = lib.mkDefault node;
        }
        # A system's toplevel depends on all of its settings.
        (
          { extendModules, ... }:
          {
            system.build.toplevel = inert "nixos-system-${node}" {
              config = toJSON (removeAttrs (extendModules { modules = [ ]; }).config [ "system" ]);
            };
          }
        )
        module
      ];
      specialArgs = others // {
        inherit pkgs;
        name = node;
      };
    };

  pkgs = rec {
    inherit machine;
    inherit lib system buildGoModule;
    go.version = "1.27.0";

    # As where nothing is built for another platform.
    stdenv = {
      hostPlatform = { inherit system; };
      buildPlatform = {
        inherit system;
        canExecute = platform: platform.system == system;
      };
    };

    callPackages =
      file: args:
      let
        f = import file;
      in
      f (intersectAttrs (functionArgs f) pkgs // args);

    mkShell =
      {
        packages ? [ ],
        inputsFrom ? [ ],
      }:
      inert "nix-shell" { inherit packages inputsFrom; };

    # A real file, so that it can be read after the evaluation. Store paths in its
    # text are no dependencies, for nothing is built that they could be read from.
    writeText =
      name: text:
      inert name { inherit text; }
      // {
        outPath = builtins.toFile name (builtins.unsafeDiscardStringContext text);
      };
    writeShellScript = writeText;
    closureInfo = { rootPaths }: inert "closure-info" { inherit rootPaths; };
    runCommand = name: attributes: buildCommand: inert name (attributes // { inherit buildCommand; });

    # As the driver does: both kinds of machines see all of both, and a script gets what it names.
    testers.runNixOSTest =
      {
        name,
        nodes ? { },
        containers ? { },
        requiredFeatures ? { },
        node ? { },
        testScript,
      }:
      let
        # What NixOS and the driver give every machine. All have one address here.
        base = {
          networking.primaryIPAddress = "192.168.1.2";
          services.openssh.ports = lib.mkDefault [ 22 ];
        };
        arguments = all // node.specialArgs or { };
        machines = mapAttrs (name: module: (machine name arguments { imports = [ base module ]; }).config);
        all = {
          nodes = machines nodes;
          containers = machines containers;
        };
        script = if isFunction testScript then testScript (intersectAttrs (functionArgs testScript) all) else testScript;
        kinds = lib.optional (containers != { }) "container" ++ lib.optional (nodes != { }) "vm";
        every = all.nodes // all.containers;
      in
      inert "${builtins.concatStringsSep "-and-" kinds}-test-run-${name}" {
        testScript = script;
        systems = map (node: every.${node}.system.build.toplevel) (attrNames every);
        requiredSystemFeatures = builtins.filter (feature: requiredFeatures.${feature}) (attrNames requiredFeatures);
      }
      // {
        inherit (all) nodes;
        # Of the stand-in only: what the Go test looks at.
        testScript = script;
        machines = every;
      };
  }
  // lib.genAttrs [
    "coreutils"
    "curl"
    "dash"
    "getent"
    "gitMinimal"
    "gopls"
    "groff"
    "installShellFiles"
    "makeBinaryWrapper"
    "mdbook"
    "mksh"
    "nix"
    "nixfmt-tree"
    "openssh"
    "openssl"
    "perl"
    "procps"
    "python3"
    "shellcheck-minimal"
    "tmux"
    "util-linux"
    "zstd"
  ] (name: inert name { });
in
pkgs
