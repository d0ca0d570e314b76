# One home for a host that is no NixOS. The files `version` and `megabytes` say which one, and `node.nix` has more settings.
# The activation treats ~/.bashrc as home-manager does.
{
  outputs = { self }:
    let
      package = name: command: derivation {
        inherit name;
        system = "x86_64-linux";
        builder = "/bin/dash";
        PATH = "/usr/bin:/bin";
        args = [ "-ec" "mkdir $out; ${command}" ];
      };
      library = package "library" "head -c 2M /dev/urandom >$out/data";
      home = package "home-manager-generation" ''
        echo 1 >$out/gen-version
        echo ${builtins.readFile ./version} >$out/bashrc
        head -c ${builtins.readFile ./megabytes}M /dev/zero >$out/large
        ln -s ${library} $out/library
        sed "s|@out@|$out|g" ${builtins.toFile "activate" ''
          #!/bin/sh -e
          file=$HOME/.bashrc backup=$HOME/.bashrc.$HOME_MANAGER_BACKUP_EXT roots=$HOME/.local/state/home-manager/gcroots
          if [ -e "$file" ] && [ ! -L "$file" ]; then
            [ -n "$HOME_MANAGER_BACKUP_EXT" ] || { echo "Existing file '$file' would be clobbered"; exit 1; }
            [ ! -e "$backup" ] || { echo "Existing file '$backup' would be clobbered by backing up '$file'"; exit 1; }
            mv "$file" "$backup"
          fi
          mkdir -p "$roots"
          ln -sfn @out@/bashrc "$file"
          ln -sfn @out@ "$roots/current-home"
        ''} >$out/activate
        chmod +x $out/activate
      '';
    in
    {
      inherit library;
      nodes.defaults = { ssh.user = "alice"; elevate = "sudo"; };
      nodes.debian = { profiles.home = { package = home; user = "alice"; }; } // import ./node.nix;
    };
}
