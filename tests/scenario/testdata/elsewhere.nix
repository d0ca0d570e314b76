# Nodes on hosts that aren't NixOS, with a profile of the size in the file `size`, and steps of each kind in a folder. A file
# `fails` there stops them before the activation, and `hangs` makes one too slow.
{
  outputs = { self }:
    let
      size = builtins.readFile ./size;
      payload = for: derivation {
        name = "payload-${for}";
        system = "x86_64-linux";
        builder = "/bin/dash";
        args = [ "-ec" "/bin/mkdir $out; /usr/bin/head -c ${size} /dev/urandom >$out/bytes" ];
      };
      node = name: in': settings: settings // {
        profiles.${name}.package = builtins.unsafeDiscardOutputDependency (toString (payload name));
        before = [
          { name = "accounts"; check = { fact = "user"; args.name = "alice"; matches.properties.groups.contains.const = "alice"; }; }
          { name = "config"; put = { path = "${in'}/config"; text = "size = ${size}\n"; mode = "0640"; }; }
          { name = "empty"; put = { path = "${in'}/empty"; text = ""; }; }
          { name = "drain"; stdin = "input\n"; run = "{ id -un; cat; } >${in'}/drained"; undo = "rm ${in'}/drained"; }
          { name = "hers"; user = "alice"; check = { user = "alice"; run = "test -O ~/${name}.mark"; }; run = "touch ~/${name}.mark"; }
          { name = "slow"; when.run = "test -e ${in'}/hangs"; run = "sleep 600 & echo $! >${in'}/sleeper; wait"; timeout = "1s"; }
          { name = "gate"; run = "test ! -e ${in'}/fails"; }
        ];
        after = [ { name = "fetch"; get = { path = "${in'}/config"; to = "/root/got"; }; } ];
      };
      mac = { host = "mac"; ssh = { user = "alice"; options = [ "Port=2222" ]; }; };
    in
    {
      nodes = {
        single = node "single" "/home/alice/link" { ssh.user = "alice"; };
        user = node "user" "/Users/alice/link" mac;
        built = mac // {
          deploy.buildOnTarget = true;
          profiles.built.package = derivation { name = "built"; system = "aarch64-darwin"; builder = "/bin/dash"; args = [ "-c" "/bin/mkdir $out" ]; };
        };
        root = node "root" (builtins.readFile ./folder) (mac // { elevate = "sudo"; });
      };
    };
}
