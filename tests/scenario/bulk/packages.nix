# A closure with a store path for each Debian package in `list`, a JSON file.
# Each `seed` gives all paths other hashes, as a change to the compiler would.
{ list, seed }:
let
  inherit (builtins) fromJSON listToAttrs readFile;
  packages = fromJSON (readFile list);
  paths = listToAttrs (
    map (p: {
      name = p.Name;
      value = derivation {
        name = p.StoreName;
        system = builtins.currentSystem;
        builder = "/bin/sh";
        args = [ "-c" "PATH=/usr/bin:/bin exec perl ${./unpack.pl}" ];
        deb = p.File;
        needs = map (name: paths.${name}) p.Needs;
        inherit seed;
      };
    }) packages
  );
in
import ./toplevel.nix "packages-1.${seed}" (map (p: paths.${p.Name}) packages)
