# Timers that deploy the main branch, reboot hosts, and write metrics.
# They log in with the key /var/lib/fleet/.ssh/id_ed25519.
{ config, lib, pkgs, ... }:
let
  inherit (lib) mkOption types;
  cfg = config.fleet;

  # Enters an up-to-date clone. With the full history, deploy-ssh can tell whether it would undo a colleague's deploy.
  checkOut = folder: ''
    git init --quiet --initial-branch=main ${folder}
    cd ${folder}
    git fetch --quiet ${lib.escapeShellArg cfg.repository} main
    git reset --quiet --hard FETCH_HEAD
  '';

  job = {
    # A deploy of this machine must not stop the job that runs it.
    restartIfChanged = false;
    wants = [ "network-online.target" ];
    after = [ "network-online.target" ];
    path = [ cfg.package config.nix.package pkgs.git pkgs.openssh pkgs.jq pkgs.curl ];
    serviceConfig = {
      Type = "oneshot";
      User = "fleet";
      WorkingDirectory = "~";
    };
  };

  # A job that fails early may leave no report, and an older one would mislead.
  notifying = name: {
    preStart = "touch ${name}.started";
    postStop = ''
      [ "$SERVICE_RESULT" != success ] || exit 0
      if find .local/state/deploy-ssh \( -name 'run-*.jsonl*' -o -name map-error.json \) -newer ${name}.started | grep -q .; then
        deploy-ssh report --brief
      else
        echo "${name} failed before it changed a host; see journalctl -u ${name} on ${config.networking.hostName}"
      fi | ${cfg.notify}
    '';
    # On a stop, deploy-ssh needs its ssh connections to clean up.
    serviceConfig.KillMode = "mixed";
  };
in
{
  options.fleet = {
    package = mkOption {
      type = types.package;
      description = "The deploy-ssh to run.";
    };
    repository = mkOption {
      type = types.str;
      description = "The git URL of the fleet's flake.";
    };
    notify = mkOption {
      type = types.str;
      description = "A shell command that sends you its standard input.";
    };
    rebootByHand = mkOption {
      type = types.listOf types.str;
      description = "The nodes that the weekly job leaves out, such as those that can't do a trial boot.";
    };
  };

  config = {
    fleet.rebootByHand = [ config.networking.hostName ];

    users.groups.fleet = { };
    users.users.fleet = {
      isSystemUser = true;
      group = "fleet";
      home = "/var/lib/fleet";
      createHome = true;
      useDefaultShell = true;
      packages = [ cfg.package pkgs.git ];
    };

    systemd.services.fleet-deploy = lib.mkMerge [
      job
      (notifying "fleet-deploy")
      {
        description = "Deploy the main branch";
        startAt = "04:00";
        serviceConfig.TimeoutStartSec = "3h";
        script = ''
          ${checkOut "deployed"}
          exec deploy-ssh apply --all --yes
        '';
      }
    ];

    systemd.services.fleet-reboot = lib.mkMerge [
      job
      (notifying "fleet-reboot")
      {
        description = "Reboot the hosts that need it";
        startAt = "Sun 05:00";
        after = [ "fleet-deploy.service" ];
        serviceConfig.TimeoutStartSec = "2h";
        environment.BY_HAND = builtins.toJSON cfg.rebootByHand;
        # Only healthy hosts that are up to date, so that this job never spreads a commit that the canary has stopped.
        script = ''
          cd deployed
          # Exit codes 1, 5 and 7 are about single hosts.
          deploy-ssh status --json >../status.jsonl || [[ $? == [157] ]]
          nodes=$(jq -rs --argjson byHand "$BY_HAND" \
            '[.[].status | select(.condition == "needs-reboot").node] - $byHand | join(",")' ../status.jsonl)
          [ -n "$nodes" ] || exit 0
          exec deploy-ssh apply --on "$nodes" --yes --reboot=needed --max-failures 0
        '';
      }
    ];

    systemd.services.fleet-metrics = lib.mkMerge [
      job
      {
        description = "Compare the hosts with the main branch, for Prometheus";
        startAt = "*:5/15";
        serviceConfig.TimeoutStartSec = "30m";
        serviceConfig.StateDirectory = "fleet-metrics";
        script = ''
          ${checkOut "latest"}
          deploy-ssh status --prometheus >"$STATE_DIRECTORY/fleet.new"
          mv "$STATE_DIRECTORY/fleet.new" "$STATE_DIRECTORY/fleet.prom"
        '';
      }
    ];
  };
}
