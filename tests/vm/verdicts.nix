# Systems that go wrong by themselves: each gets the verdict that is true.
# Then `plan` shows what an edit of the configuration would change.
{ pkgs }:
let
  one = node: system: [ (node "web1" system { ssh.options = [ "Port=2201" ]; }) ];
  greeting = word: {
    environment.etc.greeting.text = "${word}\n";
    systemd.services.greeter = {
      wantedBy = [ "multi-user.target" ];
      environment.GREETING = word;
      serviceConfig.ExecStart = "${pkgs.coreutils}/bin/sleep infinity";
    };
  };
  systems = {
    original = greeting "hello";
    edited = greeting "goodbye";
    good = { };
    other = { };
    unitFails.systemd.services.fault = {
      wantedBy = [ "multi-user.target" ];
      serviceConfig = {
        Type = "oneshot";
        ExecStart = "${pkgs.coreutils}/bin/false";
      };
    };
    activateFails.system.activationScripts.fault = "false";
    checkFails.system.preSwitchChecks.fault = "exit 1";
    loaderFails.system.build.installBootLoader = pkgs.lib.mkForce (
      pkgs.writeShellScript "install-boot-loader" "exit 1"
    );
  };
in
{
  scenarios = [
    "Verdicts"
    "PlanAfterEdit"
  ];
  hosts.web1 = {
    port = 2201;
    inherit systems;
  };
  maps = node: builtins.mapAttrs (system: _: one node system) systems;
}
