# A server leaves its load balancer before the activation, and returns when it answers again.
{ mkModule, secret, ... }:
mkModule {
  name = "pool-member";
  version = "1.0";
  config = {
    server = {
      description = "the name of the server in the pool";
      type = "string";
    };
    url = {
      description = "what must answer before the server returns";
      type = "string";
    };
    token = secret; # for the load balancer
  };
  make =
    { config, ... }:
    let
      # `./pool` stands for your load balancer's own command. It reads the token on its standard input.
      pool = what: {
        on = "deployer";
        stdin = [ config.token ];
        run = [ "./pool" what config.server ];
      };
    in
    {
      before = [ (pool "drain" // { name = "leave"; undo = [ "./pool" "enable" config.server ]; }) ];
      after = [
        {
          name = "answers";
          check.run = [ "curl" "--silent" "--show-error" "--fail" "--insecure" "--output" "/dev/null" config.url ];
          within = "30s";
          autoRollback = "unless-upgraded";
        }
        (pool "enable" // { name = "return"; })
      ];
    };
}
