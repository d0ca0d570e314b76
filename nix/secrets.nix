# A NixOS module for services that need secrets which deploy-ssh places:
#
#   imports = [ deploy-ssh.nixosModules.secrets ];
#   deploy-ssh.secrets.db-password.neededBy = [ "app.service" ];
#   systemd.services.app.serviceConfig.LoadCredential = "password:${config.deploy-ssh.secrets.db-password.path}";
#
# The node map says where the secret comes from, and who owns its file.
{
  config,
  lib,
  pkgs,
  ...
}:
let
  inherit (lib) mkOption types;
  folder = "/run/deploy-ssh-secrets";
  cfg = config.deploy-ssh.secrets;

  # The paths that each service needs, by its name.
  needs = builtins.zipAttrsWith (_: paths: paths) (
    map (secret: lib.genAttrs secret.neededBy (_: secret.path)) (builtins.attrValues cfg)
  );
  enabled = service: config.systemd.units.${service}.enable or true;
  needed = builtins.filter (name: builtins.any enabled cfg.${name}.neededBy) (builtins.attrNames cfg);

  # Not systemd.services: for an instance, that makes a unit file which hides the template. A drop-in of the
  # same name would hide the template's, too.
  dropIn =
    service: paths:
    let
      suffix = lib.optionalString (lib.hasSuffix "@.service" service) "-template";
    in
    pkgs.writeTextDir "lib/systemd/system/${service}.d/deploy-ssh-secrets${suffix}.conf" ''
      [Unit]
      Wants=deploy-ssh-secrets.service
      After=deploy-ssh-secrets.service
      ${builtins.concatStringsSep "\n" (map (path: "ConditionPathExists=${path}") paths)}
    '';
in
{
  options.deploy-ssh.secrets = mkOption {
    type = types.attrsOf (
      types.submodule (
        { name, ... }:
        {
          options = {
            neededBy = mkOption {
              type = types.listOf (types.strMatching "[^ /]+\\.service");
              default = [ ];
              description = ''
                Services that can't run without the secret, such as `postgresql.service`. systemd
                skips them while it is missing, as after a reboot, and neither the boot nor a switch
                waits for them. `deploy-ssh secrets` and each deploy place the secret and start
                those that were skipped. A service that needs one of these is not skipped: name it, too.
                A template, such as `worker@.service`, makes all its instances wait; deploy-ssh starts those that a unit wants.
              '';
            };
            path = mkOption {
              type = types.str;
              default = "${folder}/${name}";
              readOnly = true;
              description = "The path of the secret on the host.";
            };
          };
        }
      )
    );
    default = { };
    description = "Secrets of the node map that services of this host need, by name.";
  };

  config = lib.mkIf (needs != { }) {
    systemd.packages = lib.mapAttrsToList dropIn needs;
    # deploy-ssh compares these names with the node map, and with the host's secrets.
    environment.etc.deploy-ssh-secrets.text = "${toString needed}\n";

    # The activation creates users, after the secrets were placed and before services start.
    systemd.services.deploy-ssh-secrets = {
      description = "Owners of the secrets from deploy-ssh";
      unitConfig = {
        ConditionPathExists = "${folder}/.late";
        DefaultDependencies = false; # A service before sysinit.target would be in an ordering cycle.
      };
      after = [
        "systemd-sysusers.service"
        "userborn.service"
      ];
      serviceConfig.Type = "oneshot";
      script = ''
        cd ${folder}
        while read -r name owner group mode; do
          chown "$owner:$group" "./$name" && chmod "$mode" "./$name" || true
        done <.late
      '';
    };
    # Nothing starts it. It names the services for deploy-ssh.
    systemd.targets.deploy-ssh-secrets = {
      description = "Services that need secrets from deploy-ssh";
      wants = builtins.attrNames needs;
    };
  };
}
