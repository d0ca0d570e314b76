# The demo's mistake: a firewall that lacks the port of SSH. Its script reads like NixOS's, but
# the rig's hosts have no iptables, so it closes the port by stopping sshd.
{
  "firewall.service" = {
    wantedBy = [ "multi-user.target" ];
    text = ''
      [Service]
      Type=oneshot
      RemainAfterExit=yes
      ExecStart=/bin/sh ${builtins.toFile "firewall-start" ''
        #!/bin/sh
        ip46tables() { :; }
        ip46tables -A nixos-fw -p tcp --dport 443 -j nixos-fw-accept
        ip46tables -A nixos-fw -j nixos-fw-log-refuse
        ip46tables -A INPUT -j nixos-fw
      ''}
      ExecStartPost=systemctl stop ssh
      ExecStop=systemctl start --no-block ssh
    '';
  };
}
