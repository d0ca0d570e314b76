# The hosts to deploy. Each one gets the NixOS configuration of the same name.
# deploy-ssh's docs/reference/node-map.md lists all fields.
{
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
