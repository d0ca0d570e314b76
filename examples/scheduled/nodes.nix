{
  # The first host that a commit changes is its canary. The deployer comes last.
  order = [ "staging" "web" "ops" ];
  rollout.canary = 1;
  rollout.pause = "10m";

  defaults.ssh.user = "root";
  defaults.deploy = {
    autoRollback = "unless-upgraded";
    trialBoot = "required";
    switchTimeout = "30m";
  };

  staging.host = "staging.example.org";
  web.host = "web.example.org";
  ops = {
    # Over SSH like the others, so that it has a rollback timer.
    host = "ops.example.org";
    # These report their own failures, which say nothing about this host.
    ignoreUnits = [ "fleet-*.service" ];
  };
}
