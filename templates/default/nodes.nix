# The hosts to deploy. Each one gets the NixOS configuration of the same name.
# deploy-ssh's docs/reference/node-map.md lists all fields.
{
  # Ask before a deploy or a rollback; --yes skips the question.
  rollout.ask = true;

  # With several hosts, deploy one first, and then eight at a time. They go by name,
  # unless `order = [ "web" "db" ];` lists them all.
  rollout.canary = 1;
  rollout.parallel = 8;

  # Settings for every host. When a deploy reboots a host, it returns to its old system if the new one doesn't boot.
  defaults.deploy.trialBoot = true;
  # Refuse a system that would lock you out, not boot, or hide data. --accept-danger NAME deploys it on purpose.
  defaults.deploy.refuseDangers = true;
  # Roll back if a unit fails, unless the deploy has upgraded a service that keeps data.
  defaults.deploy.autoRollback = "unless-upgraded";

  web = {
    host = "web.example.org";
    # ssh.port = 2222;

    # Pin the key that `deploy-ssh hostkeys` prints, so that no other machine can pose as this one.
    # ssh.hostKey = "ssh-ed25519 AAAA…";

    # After the first deploy, log in as the user that hosts/web.nix creates:
    # ssh.user = "deploy";
    # elevate = "sudo";
  };
}
