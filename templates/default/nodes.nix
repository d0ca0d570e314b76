# How the hosts are reached, by name. deploy-ssh's docs/reference/node-map.md lists all fields.
{
  web = {
    host = "web.example.org";
    # ssh.options = [ "Port=2222" ];

    # The key that `deploy-ssh hostkeys` prints: no other host gets a login.
    # ssh.hostKey = "ssh-ed25519 AAAA…";

    # Once the host has been deployed to: the user that hosts/web.nix makes.
    # ssh.user = "deploy";
    # elevate = "sudo";
  };
}
