# The programs.
{
  lib,
  stdenv,
  installShellFiles,
  makeBinaryWrapper,
  gitMinimal,
  openssh,
  go,
  buildGoModule,
  go_1_27 ? null,
  buildGo127Module ? null,
  # For the manual.
  mdbook,
  # For the check.
  dash,
  getent,
  groff,
  mksh,
  nix,
  perl,
  procps,
  shellcheck-minimal,
  tmux,
  util-linux,
  zstd,
  # The short hash that `deploy-ssh version` names; "" where the sources have none.
  sourceCommit ? "",
}:
let
  inherit (lib) fileset;

  common = {
    version = builtins.replaceStrings [ "\n" ] [ "" ] (builtins.readFile ./VERSION);
    # All Go code and what it embeds, for the tests' modules are vendored, too; the
    # man pages, and what else the tests compare with the program.
    src = fileset.toSource {
      root = ./.;
      fileset = fileset.unions [
        ./go.mod
        ./go.sum
        ./cmd
        ./internal
        ./nix
        ./tests
        ./tools
        ./CHANGELOG.md
        ./LICENSE
        ./README.md
        ./VERSION
        ./docs
        ./tofu
      ];
    };
    # The hash of what `go mod vendor` makes. TestVendorHash in tests/vm compares it
    # and, when go.mod or an import has changed, prints the new one.
    vendorHash = "sha256-h259jhnBbxT5MFw1iTrZRXd29VWcHiwJqq3hHHsDszw=";
    env.CGO_ENABLED = 0;
    meta = {
      description = "Updates NixOS hosts over SSH";
      platforms = lib.platforms.linux ++ lib.platforms.darwin;
    };
  };
  # go.mod asks for Go 1.27. nixpkgs turns the builders of old versions into aliases that throw,
  # so use that builder only while the default one is too old.
  # A release candidate doesn't satisfy go.mod.
  isRecent = compiler: lib.versionAtLeast compiler.version "1.27.0";
  builder =
    if isRecent go then
      buildGoModule
    else if buildGo127Module != null && (go_1_27 == null || isRecent go_1_27) then
      buildGo127Module
    else
      throw ''
        deploy-ssh needs Go 1.27, but this nixpkgs has only Go ${go.version}.
        Update it with `nix flake update nixpkgs`, or let deploy-ssh use its own:
        remove `inputs.deploy-ssh.inputs.nixpkgs.follows`, and take
        `deploy-ssh.packages.SYSTEM.default` instead of the overlay.
      '';
  # For a machine that lacks them. NixOS has no git by default.
  fallbacks = [
    gitMinimal
    openssh
  ];
  build = args: builder (common // args);
in
{
  deploy-ssh = build {
    pname = "deploy-ssh";
    subPackages = [ "cmd/deploy-ssh" ];
    ldflags = [
      "-s"
      "-w"
      "-X github.com/deploy-ssh/deploy-ssh/internal/cli.Version=${common.version}"
      "-X github.com/deploy-ssh/deploy-ssh/internal/cli.Commit=${sourceCommit}"
    ];
    nativeBuildInputs = [
      installShellFiles
      makeBinaryWrapper
    ];
    # The man pages are those of the sources, which a test compares with the program.
    postInstall = ''
      installManPage docs/man/*.1
    ''
    + lib.optionalString (stdenv.buildPlatform.canExecute stdenv.hostPlatform) ''
      installShellCompletion --cmd deploy-ssh \
        --bash <($out/bin/deploy-ssh completion bash) \
        --zsh <($out/bin/deploy-ssh completion zsh) \
        --fish <($out/bin/deploy-ssh completion fish)
    '';
    # The user's own programs come first, because their ssh_config may need their ssh.
    postFixup = ''
      wrapProgram $out/bin/deploy-ssh --suffix PATH : ${lib.makeBinPath fallbacks}
    '';
    # The check `go` has the tests.
    doCheck = false;
    meta = common.meta // {
      license = lib.licenses.mit;
      mainProgram = "deploy-ssh";
    };
  };

  # The manual as a searchable site; its first page is index.html. A broken link fails the build.
  manual = build {
    pname = "deploy-ssh-manual";
    nativeBuildInputs = [ mdbook ];
    buildPhase = ''
      runHook preBuild
      go run ./tools/manual/cmd/manual site
      runHook postBuild
    '';
    doCheck = false;
    installPhase = "cp -R site $out";
  };

  # Plays the end-to-end scenarios on the deployer of a NixOS test.
  scenario = build {
    pname = "deploy-ssh-scenario";
    subPackages = [ "tests/scenario/cmd/scenario" ];
    doCheck = false;
    meta = common.meta // {
      mainProgram = "scenario";
    };
  };

  # The unit tests. Nix's sandbox has no root, no network and no /usr/bin.
  # `make test-sandbox` builds this derivation with Debian's programs.
  check = build {
    pname = "deploy-ssh-check";
    # The programs that the tests run, in addition to those of stdenv.
    nativeBuildInputs = [
      dash
      getent
      gitMinimal
      groff
      mksh
      nix
      openssh
      perl
      procps
      shellcheck-minimal
      tmux
      util-linux
      zstd
    ];
    buildPhase = ''
      runHook preBuild
      unformatted=$(gofmt -l cmd internal tools nix tests)
      if [ -n "$unformatted" ]; then
        echo "gofmt would change: $unformatted" >&2
        exit 1
      fi
      go vet ./...
      # With RIG=required, a test whose program is missing fails instead of being skipped.
      RIG=required TEST_TIER=all go test -vet=off -timeout 30m $checkFlags ./cmd/... ./internal/... ./tests/helpers/... ./tools/... ./nix/...
      runHook postBuild
    '';
    doCheck = false;
    installPhase = "touch $out";
  };
}
