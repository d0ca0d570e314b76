# A NixOS module for hosts that are deployed to: a login user for deploy-ssh, what
# it may do, and the node entry that fits.
#
#   imports = [ deploy-ssh.nixosModules.target ];
#   deploy-ssh.target = {
#     enable = true;
#     authorizedKeys = [ "ssh-ed25519 AAAA… ann@deployer" ];
#     hostKey = builtins.readFile ./web.pub;
#   };
{ config, lib, ... }:
let
  inherit (lib) mkIf mkOption types;
  inherit (import ./types.nix { inherit lib; })
    elevator
    entry
    expect
    host
    hostKey
    user
    ;
  cfg = config.deploy-ssh.target;
  root = cfg.user == "root";

  # All that deploy-ssh starts as root. It reads scripts from standard input, so who may
  # run it may do everything.
  command = "/bin/sh";

  # The keys get no terminal, agent or X11. Forwarding stays allowed, because the host may be another node's jump host.
  restricted = key: ''restrict,port-forwarding,permitlisten="localhost:*",permitlisten="127.0.0.1:*" ${key}'';

  usesSudo = !root && cfg.elevate == "sudo";
  activeSudo = if config.security.sudo-rs.enable then "sudo-rs" else "sudo";
  inherit (config.security.${activeSudo}) execWheelOnly wheelNeedsPassword;

  # With execWheelOnly, only the group wheel can start sudo. The user joins it, unless that would
  # let it become root without the password that needsPassword promises.
  needsWheel = usesSudo && execWheelOnly;
  wheelIsRootWithoutPassword =
    !wheelNeedsPassword
    || (config.security.doas.enable && !config.security.doas.wheelNeedsPassword)
    || builtins.elem "@wheel" config.nix.settings.trusted-users;
  joinsWheel = needsWheel && !(cfg.needsPassword && wheelIsRootWithoutPassword);
  isInWheel =
    builtins.elem "wheel" (config.users.users.${cfg.user}.extraGroups or [ ])
    || builtins.elem cfg.user (config.users.groups.wheel.members or [ ])
    || config.users.users.${cfg.user}.group == "wheel";

  # srvos rejects rules for single users, so add none where wheel's own rule says the same.
  wheelRuleFits = needsWheel && wheelNeedsPassword == cfg.needsPassword;
  sudo.extraRules = mkIf (usesSudo && !wheelRuleFits) [
    {
      users = [ cfg.user ];
      runAs = "root";
      commands = [
        {
          inherit command;
          options = [ (if cfg.needsPassword then "PASSWD" else "NOPASSWD") ];
        }
      ];
    }
  ];
in
{
  options.deploy-ssh.target = {
    enable = mkOption {
      type = types.bool;
      default = false;
      description = "Whether deploy-ssh may deploy to this host.";
    };
    user = mkOption {
      type = user;
      default = "deploy";
      description = "The login user. It is created unless it is root.";
    };
    authorizedKeys = mkOption {
      type = types.listOf types.str;
      default = [ ];
      description = "Public keys that may log in as this user, each one line without options.";
    };
    restrict = mkOption {
      type = types.bool;
      default = true;
      description = ''
        Whether to deny these keys a terminal, agent forwarding and X11 forwarding, and let them listen
        only on the host's loopback address. They can still run commands; with `elevate`, any command as root.
      '';
    };
    elevate = mkOption {
      type = elevator;
      default = "sudo";
      description = ''
        How the login user becomes root. For `sudo` and `doas` it gets a rule for the one
        program that deploy-ssh starts, `/bin/sh`. That is still full root access, because the
        shell runs any command. `su` needs root's password, and `run0` needs your own polkit rule.
        With sudo's `execWheelOnly`, the user joins `wheel`, unless that would defeat `needsPassword`.
      '';
    };
    needsPassword = mkOption {
      type = types.bool;
      default = false;
      description = ''
        Whether that rule asks for the user's password, so that the key alone doesn't make
        anybody root. Set the password with `users.users.NAME.hashedPasswordFile`. The host must
        have that file before NixOS writes the accounts, so a secret of sops-nix needs `neededForUsers`.
      '';
    };
    trusted = mkOption {
      type = types.bool;
      default = false;
      description = ''
        Whether the Nix store accepts unsigned paths from this user. A user who becomes root
        through `elevate` doesn't need this.
      '';
    };
    host = mkOption {
      type = types.nullOr host;
      default = null;
      description = "The address at which deployers reach this host. Defaults to the node's name.";
    };
    hostKey = mkOption {
      type = types.nullOr hostKey;
      default = null;
      description = "This host's own public key lines, for the pin in `node`; `deploy-ssh hostkeys` prints them.";
    };
    node = mkOption {
      type = types.submodule {
        options = {
          host = mkOption {
            type = types.nullOr host;
            description = "`host`.";
          };
          elevate = mkOption {
            type = types.nullOr elevator;
            description = "`elevate`, unless the login user is root.";
          };
          ssh = mkOption {
            type = entry;
            description = "The login user and the pinned host key.";
          };
          expect = mkOption {
            type = expect;
            description = "This host's name.";
          };
        };
      };
      readOnly = true;
      description = ''
        The entry of this host in a node map: `nodes.web = self.nixosConfigurations.web.config.deploy-ssh.target.node`.
        Reading it evaluates the host's configuration. It expects the host to have the name
        that the configuration gives it, so it is for hosts that run this already.
      '';
    };
  };

  config = mkIf cfg.enable {
    assertions = [
      {
        assertion = !(cfg.needsPassword && cfg.trusted);
        message = "deploy-ssh.target: a user whom the store trusts can become root without a password; remove trusted or needsPassword";
      }
      {
        assertion = root || cfg.elevate != "";
        message = "deploy-ssh.target: the user ${cfg.user} needs a way to become root: elevate = \"sudo\" or \"doas\"";
      }
      {
        assertion = needsWheel -> isInWheel;
        message = "deploy-ssh.target: only the group wheel can run sudo here, but in that group ${cfg.user} could become root without a password (wheelNeedsPassword = false, or @wheel in nix.settings.trusted-users); change that, remove needsPassword, or set security.${activeSudo}.execWheelOnly = lib.mkForce false";
      }
    ];

    deploy-ssh.target.node = {
      inherit (cfg) host;
      elevate = if root then null else cfg.elevate;
      ssh = {
        inherit (cfg) user hostKey;
      };
      expect.hostName = if config.networking.hostName == "" then null else config.networking.hostName;
    };

    services.openssh.enable = true;
    users.users.${cfg.user} = lib.mkMerge [
      { openssh.authorizedKeys.keys = map (if cfg.restrict then restricted else key: key) cfg.authorizedKeys; }
      (mkIf (!root) {
        isSystemUser = true;
        group = cfg.user;
        # A shell is what runs the commands of a login.
        useDefaultShell = true;
      })
      (mkIf joinsWheel { extraGroups = [ "wheel" ]; })
    ];
    users.groups = mkIf (!root) { ${cfg.user} = { }; };

    # sudo-rs reads rules of its own, and only where it is enabled.
    security.sudo = sudo;
    security.sudo-rs = sudo;
    security.doas = mkIf (!root && cfg.elevate == "doas") {
      enable = true;
      extraRules = [
        {
          users = [ cfg.user ];
          runAs = "root";
          noPass = !cfg.needsPassword;
          cmd = command;
        }
      ];
    };
    nix.settings.trusted-users = mkIf (!root && cfg.trusted) [ cfg.user ];
  };
}
