# Node maps for TestUnusualSetups. All of them lead to the host web.
{
  outputs =
    { self }:
    let
      toplevels = import ./toplevels { };
      # A system is named after its host name, as in NixOS.
      system = hostName: version: toplevels.mkToplevel {
        name = hostName;
        label = "25.11.${version}";
        etc.hostname = "${hostName}\n";
      };
      web = version: { name = "web"; host = "web"; toplevel = system "web" version; };
    in
    {
      first = system "web" "first";

      maintenance = [
        (web "maintenance" // {
          after = [
            { name = "maintenance on"; run = "touch /run/maintenance"; }
            { name = "in maintenance"; check.run = "test -e /run/maintenance"; }
            { name = "migrate"; run = "touch /run/migrated"; }
            { name = "maintenance off"; run = "rm /run/maintenance"; }
          ];
        })
      ];

      nested = [
        (web "nested" // {
          secrets.token.file = "/root/token";
          after = [
            { name = "use up the token"; run = "rm /run/deploy-ssh-secrets/token"; }
            { name = "place it again"; on = "deployer"; run = "deploy-ssh secrets .#nested --on $DEPLOY_NODE"; }
          ];
        })
      ];

      variants = [
        (web "usual")
        (web "debug" // { name = "web-debug"; manual = true; })
      ];

      # Nothing builds this one.
      appliance = [
        (web "" // { toplevel = derivation { name = "appliance-1.2"; system = "x86_64-linux"; builder = "/bin/false"; }; })
      ];
    };
}
