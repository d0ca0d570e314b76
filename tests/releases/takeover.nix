{
  outputs =
    { self }:
    let
      toplevels = import ./toplevels { };
      version = builtins.readFile ./version;
      node = {
        name = "web";
        host = "web";
        ssh.options = [ "Port=22" ];
        expect.hostName = "web";
        ignoreUnits = [ "backup-*" ];
        toplevel = toplevels.mkToplevel {
          name = version;
          units."app.service" = {
            wantedBy = [ "multi-user.target" ];
            text = ''
              [Service]
              Type=oneshot
              RemainAfterExit=yes
              ExecStart=/bin/sh -c 'while [ -e /run/hold ]; do echo ${version} >/run/began; sleep 0.2; done'
            '';
          };
        };
      };
    in
    {
      first = toplevels.mkToplevel { name = "first"; };
      plain = [ node ];
      full = [
        (node // {
          secrets.pw.file = "/root/pw";
          before = [ { name = "drain"; run = "touch /run/drained"; undo = "rm /run/drained"; } ];
          after = [ { name = "enable"; run = "rm -f /run/drained"; } ];
        })
      ];
    };
}
