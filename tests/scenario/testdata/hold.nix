# `.#NAME` is a system of that name for the host web. Its steps log what they do on the deployer, and each of them waits while
# /root/gate-NAME-STEP is there. Its activation waits while the host has /run/gate-NAME.
{
  outputs =
    { self }:
    let
      toplevels = import ./toplevels { };
      plain = name: {
        name = "web";
        host = "web";
        ssh.options = [ "Port=22" ];
        deploy.settleTime = "0s";
        toplevel = toplevels.mkToplevel {
          inherit name;
          units."app.service" = {
            wantedBy = [ "multi-user.target" ];
            text = ''
              [Service]
              Type=oneshot
              RemainAfterExit=yes
              ExecStart=/bin/sh -c 'while [ -e /run/gate-${name} ]; do touch /run/began; sleep 0.2; done'
            '';
          };
        };
      };
      step = name: what: {
        name = what;
        on = "deployer";
        run = "echo ${name} ${what} >>/root/steps; while [ -e /root/gate-${name}-${what} ]; do sleep 0.1; done";
        undo = "echo ${name} undo ${what} >>/root/steps";
      };
      node = name: [
        (plain name // {
          before = [ (step name "drain") ];
          after = [ (step name "enable") ];
        })
      ];
    in
    {
      first = toplevels.mkToplevel { name = "first"; };
      a = node "a";
      b = node "b";
      plain = [ (plain "plain") ];
    };
}
