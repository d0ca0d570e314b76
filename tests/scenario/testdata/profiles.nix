# A fleet with profiles. The files `system`, `home`, `app` and `darwin` name the version of each; some names stand for a fault.
# The generations keep to the protocols of home-manager and nix-darwin, and do little else.
{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      version = file: builtins.readFile (./. + "/${file}");
      package = name: files: derivation {
        inherit name;
        system = "x86_64-linux";
        builder = "/bin/dash";
        PATH = "/usr/bin:/bin";
        args = [ "-ec" (builtins.concatStringsSep "\n" ([ "mkdir $out" ] ++ map (file: ''
          sed "s|@out@|$out|g" ${builtins.toFile file files.${file}} >$out/${file}; chmod +x $out/${file}
        '') (builtins.attrNames files))) ];
      };
      act = name: ''
        echo "activating ${name} as $(id -un)"
        echo ${name} >>"$HOME/activations"
        case ${name} in
        *fails*) echo 'it does not work' >&2; exit 3 ;;
        *hangs*) sleep 600 & echo $! >"$HOME/sleeper"; wait ;;
        *slow*) echo $$ >"$HOME/waiting"; until [ -e "$HOME/go" ]; do sleep 0.1; done; rm "$HOME/go" "$HOME/waiting"; echo 'went on' ;;
        *locks*) mv "$HOME/.ssh/authorized_keys" "$HOME/.ssh/away" ;;
        *lies*) exit 0 ;;
        *) [ ! -e "$HOME/.ssh/away" ] || mv "$HOME/.ssh/away" "$HOME/.ssh/authorized_keys" ;;
        esac
      '';
      home = name: let old = builtins.substring 0 3 name == "old"; in package "home-manager-generation" ({
        greeting = name;
        activate = ''
          #!/bin/sh -e
          state=$HOME/.local/state
          [ "$USER" = alice ] && [ "$*" = "${if old then "" else "--driver-version 1"}" ]
          if [ -e "$HOME/greeting" ] && [ ! -L "$HOME/greeting" ]; then echo "$HOME/greeting is in the way"; exit 1; fi
          [ $# = 2 ] || [ "$state/home-manager/gcroots/current-home" -ef @out@ ] || nix-env -p "$state/nix/profiles/home-manager" --set @out@
          ln -sfn @out@/greeting "$HOME/greeting"
          # It removes only those links that the running generation has made.
          [ ! -e "$state/home-manager/gcroots/current-home" ] || rm -f "$HOME/of-$(cat "$state/home-manager/gcroots/current-home/greeting")"
          ln -sfn @out@/greeting "$HOME/of-${name}"
          ${act name}
          mkdir -p "$state/home-manager/gcroots"
          ln -sfn @out@ "$state/home-manager/gcroots/current-home"
        '';
      } // (if old then { } else { gen-version = "1"; }));
      darwin = name: builtins.unsafeDiscardOutputDependency (toString (package "darwin-system-26.05" ({
        activate = ''
          #!/bin/sh -e
          [ "$(id -u)" = 0 ]
          [ -e /run ] || ln -s private/var/run /run
          case ${name} in *early*) exit 2 ;; esac
          ln -sfn @out@/etc /etc/static
          # It removes only the launchd jobs of the running generation.
          mkdir -p /tmp/daemons
          [ ! -e /run/current-system ] || rm -f "/tmp/daemons/$(cat /run/current-system/daemon)"
          touch /tmp/daemons/${name}
          ${act name}
          ln -sfn @out@ /run/current-system
        '';
        daemon = name;
        etc = name;
        activate-user = "#!/bin/sh\n${if name == "old" then "" else "# nix-darwin: deprecated\n"}id -un >>/tmp/activate-user\n";
      })));
      app = { package = package "app" { start = "#!/bin/sh -e\n${act "app-${version "app"}"}"; }; activate = ''"$PROFILE/start"; ./start''; };
      steps = if version "steps" == "" then { } else {
        before = [ { name = "drain"; run = "touch ~/drained"; undo = "rm ~/drained"; } ];
        after = [ { name = "healthy"; check.run = "test ! -e ~/sick"; autoRollback = version "steps" == "back"; } { name = "return"; run = "rm -f ~/drained"; } ];
      };
    in
    {
      first = toplevels.mkToplevel { name = "first"; };
      nodes = {
        debian = steps // { ssh.user = "alice"; profiles = { home = home (version "home"); inherit app; }; profilesOrder = [ "home" "app" ]; };
        mac = { ssh = { user = "alice"; options = [ "Port=2222" ]; }; elevate = "sudo"; toplevel = darwin (version "darwin"); };
        web = steps // {
          deploy.settleTime = "0s";
          toplevel = toplevels.mkToplevel { name = version "system"; };
          profiles = { inherit app; home = { package = home (version "home"); user = "alice"; }; };
          profilesOrder = [ "app" "system" "home" ];
        };
      };
    };
}
