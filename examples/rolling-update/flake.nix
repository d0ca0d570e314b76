{
  description = "A rolling update of three web servers behind a load balancer";

  # No inputs: this example runs without a network. The systems come from ./toplevels, a link to
  # tests/toplevels: shaped like NixOS systems, but small. With real ones, see ../nixos/flake.nix.
  outputs =
    { self }:
    let
      toplevels = import ./toplevels { };

      # A host that serves a page over HTTPS.
      web = name: {
        inherit name;
        host = name;
        toplevel = toplevels.mkToplevel {
          inherit name;
          web.page = "Hello from ${name}.\n";
        };
      };
    in
    {
      # The hosts that `deploy-ssh apply` deploys.
      nodes = {
        defaults = {
          # Between the copy and the activation. `./pool` stands for your load balancer's own command.
          before = [
            {
              name = "out of the pool";
              on = "deployer";
              run = "./pool drain $DEPLOY_NODE";
              undo = "./pool enable $DEPLOY_NODE";
            }
          ];
          # Between the activation and the boot entry.
          after = [
            {
              name = "answers";
              # Not check.url, which refuses a self-signed certificate.
              check.run = "curl --silent --show-error --fail --insecure https://localhost/";
              within = "30s";
              autoRollback = "unless-upgraded";
            }
            {
              name = "back in the pool";
              on = "deployer";
              run = "./pool enable $DEPLOY_NODE";
            }
          ];
        };
        nodes = [
          (web "web1")
          (web "web2")
          (web "web3")
        ];
      };
    };
}
