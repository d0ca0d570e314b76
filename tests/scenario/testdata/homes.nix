# A home that deploy-rs deploys. The files `version` and `script` hold its version and the activation in the wrapper.
# The generations follow home-manager's protocol: its drivers, its specialisations and the links that it deletes.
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
      generation = name: more: package "home-manager-generation" ''
        echo 1 >$out/gen-version
        sed "s|@out@|$out|g" ${builtins.toFile "activate" ''
          #!/bin/sh -e
          state=$HOME/.local/state
          rm -f /nix/var/nix/profiles/per-user/$USER/home-manager*
          [ $# = 2 ] || [ "$state/home-manager/gcroots/current-home" -ef @out@ ] || nix-env -p "$state/nix/profiles/home-manager" --set @out@
          echo ${name} >"$HOME/active"
          case ${name} in
          fails*) exit 3 ;;
          locks*) mv "$HOME/.ssh/authorized_keys" "$HOME/.ssh/away"; exit 3 ;;
          esac
          mkdir -p "$state/home-manager/gcroots"
          ln -sfn @out@ "$state/home-manager/gcroots/current-home"
        ''} >$out/activate
        chmod +x $out/activate
        ${more}
      '';
      version = builtins.readFile ./version;
      home = generation version (if version == "plain" then "" else ''
        mkdir $out/specialisation
        ln -s ${generation "${version}-dark" ""} $out/specialisation/dark
      '');
      text = ''
        #!/bin/bash
        set -eu
        if [[ $DRY_ACTIVATE = 1 ]]; then
          :
        elif [[ $TEST = 1 ]]; then
          :
        else
          ${builtins.readFile ./script}
        fi
      '';
      path = package "activatable-${home.name}" ''
        ln -s ${home}/* $out
        install ${builtins.toFile "script" text} $out/deploy-rs-activate
      '' // { paths = [ home { inherit text; } ]; };
    in
    {
      deploy.nodes.debian = {
        hostname = "debian";
        sshUser = "alice";
        profiles.home = { inherit path; profilePath = "/nix/var/nix/profiles/per-user/alice/home-manager"; };
      };
    };
}
