# The check `go` of package.nix, with Debian's programs in the place of nixpkgs'. See build.sh.
{
  # Extra flags for `go test`.
  flags ? "",
}:
let
  inherit (builtins)
    concatMap
    concatStringsSep
    functionArgs
    intersectAttrs
    mapAttrs
    ;

  # A package whose bin/ has links to some of this machine's programs: those that
  # the Debian packages install and whose names match a regular expression.
  # Scripts are copied, so that their first line doesn't name /usr/bin.
  fromDebian =
    name: debian: pattern:
    derivation {
      inherit name debian pattern;
      system = builtins.currentSystem;
      PATH = "/debian/bin";
      builder = "/debian/bin/bash";
      args = [
        "-euc"
        ''
          mkdir -p "$out/bin"
          for package in $debian; do
            for program in $(sed -En "s,^(/usr)?/bin/($pattern)$,\2,p" /debian/dpkg/"$package"{,:*}.list 2>/dev/null); do
              if [ "$(head -c 11 "/debian/bin/$program" | tr -d '\0')" = '#!/usr/bin/' ]; then
                sed '1s,/usr/bin/,/debian/bin/,' "/debian/bin/$program" >"$out/bin/$program"
                chmod +x "$out/bin/$program"
              else
                ln -s "/debian/bin/$program" "$out/bin/"
              fi
            done
          done
          case $name in
            bash) ln -s bash "$out/bin/sh" ;;
            gawk) ln -s gawk "$out/bin/awk" ;;
          esac
        ''
      ];
    };
  whole = mapAttrs (name: debian: fromDebian name debian ".+");

  # What stdenv puts on the PATH: pkgs/stdenv/generic/common-path.nix in nixpkgs.
  stdenvPath = builtins.attrValues (whole {
    bash = [ "bash" ];
    bzip2 = [ "bzip2" ];
    coreutils = [ "coreutils" ];
    diffutils = [ "diffutils" ];
    findutils = [ "findutils" ];
    gawk = [ "gawk" ];
    gnugrep = [ "grep" ];
    gnumake = [ "make" ];
    gnused = [ "sed" ];
    gnutar = [ "tar" ];
    gzip = [ "gzip" ];
    patch = [ "patch" ];
    xz = [ "xz-utils" ];
  });

  # Only a package that package.nix lists for the check gets onto its PATH.
  pkgs =
    whole {
      gitMinimal = [ "git" ];
      groff = [ "groff-base" ];
      mksh = [ "mksh" ];
      nix = [ "nix-bin" ];
      openssh = [
        "openssh-client"
        "openssh-common"
      ];
      procps = [ "procps" ];
      shellcheck-minimal = [ "shellcheck" ];
      tmux = [ "tmux" ];
      util-linux = [
        "util-linux"
        "bsdutils"
        "mount"
      ];
      zstd = [ "zstd" ];
    }
    // {
      dash = fromDebian "dash" [ "dash" ] "dash";
      getent = fromDebian "getent" [ "libc-bin" ] "getent";
      perl = fromDebian "perl" [ "perl-base" "perl" ] "perl|shasum";

      inherit buildGoModule;
      go.version = "1.27.0";
      lib = import ../vm/stand-in/lib.nix;
      stdenv = throw "the check doesn't use stdenv";
      installShellFiles = throw "the check doesn't use installShellFiles";
      makeBinaryWrapper = throw "the check doesn't use makeBinaryWrapper";
      mdbook = throw "the check doesn't use mdbook";
    };

  # The environment and the phases of pkgs/build-support/go/module.nix and stdenv in nixpkgs.
  buildGoModule =
    args:
    let
      packages = args.nativeBuildInputs ++ stdenvPath;
    in
    derivation (
      args.env
      // {
        name = "${args.pname}-${args.version}";
        inherit (args) src buildPhase installPhase;
        system = builtins.currentSystem;
        checkFlags = flags;
        PATH = concatStringsSep ":" ([ "/debian/go/bin" ] ++ map (package: "${package}/bin") packages);
        GOFLAGS = "-mod=vendor -trimpath";
        GOGC = "400"; # not from nixpkgs: as in the Makefile, it only saves time
        GOTOOLCHAIN = "local";
        GOCACHE = "/debian/go-cache";
        GOPATH = "/build/go";
        GOPROXY = "off";
        GOSUMDB = "off";
        SOURCE_DATE_EPOCH = "315532800";
        SSL_CERT_FILE = "/no-cert-file.crt";
        TZ = "UTC";
        builder = "/debian/bin/bash";
        args = [
          "-ec"
          ''
            runHook() { :; }
            cp -R "$src" source
            chmod -R u+w source
            cd source
            cp -R /debian/vendor vendor
            eval "$buildPhase"
            eval "$installPhase"
            exit # or bash may exec the last command, which Nix kills when it closes its output
          ''
        ];
      }
    )
    // {
      debian = concatMap (package: package.debian) packages;
    };

  package = import ../../package.nix;
in
(package (intersectAttrs (functionArgs package) pkgs)).check
