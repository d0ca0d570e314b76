# A toplevel that refers to `paths`. It can be pushed and not switched to.
name: paths:
derivation {
  name = "nixos-system-${name}";
  system = builtins.currentSystem;
  builder = "/bin/dash";
  args = [
    "-c"
    ''
      PATH=/usr/bin:/bin
      mkdir -p $out/bin
      printf 'bulk' >$out/nixos-version
      printf '%s' "$system" >$out/system
      printf '#!/bin/sh\nexit 1\n' >$out/bin/switch-to-configuration
      chmod +x $out/bin/switch-to-configuration
      cp $allPath $out/paths
    ''
  ];
  passAsFile = [ "all" ];
  all = builtins.concatStringsSep "\n" (map toString paths);
}
