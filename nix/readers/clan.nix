# Reads the output `clan` of a flake; see default.nix. The rules are those of clan_lib/network/network.py and
# clan_lib/machines/update.py in clan-core.
clan:
let
  inherit (builtins) any attrNames attrValues concatLists concatMap concatStringsSep deepSeq elem elemAt filter foldl' genList isString length mapAttrs match pathExists sort split tryEval;

  inherit (clan.inventory) machines;
  configurationOf =
    name: if machines.${name}.machineClass or "nixos" == "darwin" then clan.darwinConfigurations.${name} else clan.nixosConfigurations.${name};
  coreOf = name: (configurationOf name).config.clan.core;
  isSet = value: value != null && value != "";
  isName = text: match "[A-Za-z0-9][A-Za-z0-9_.-]{0,62}" text != null;

  # A field of the inventory, and the option that is used if it is unset. Each is a list of at most one address.
  inInventory =
    name: field:
    let
      uri = machines.${name}.deploy.${field} or null;
    in
    if isSet uri then [ { inherit uri; origin = "inventory.machines.${name}.deploy.${field}"; } ] else [ ];
  inOptions =
    name: field:
    let
      uri = (coreOf name).networking.${field};
    in
    if isSet uri then [ { inherit uri; origin = "clan.core.networking.${field}"; } ] else [ ];

  # Services export networks and their peers under keys of the form SERVICE:INSTANCE:ROLE:MACHINE.
  exports = concatMap (
    key:
    let
      scope = filter isString (split ":" key);
    in
    if match "[^:]*:[^:]+:[^:]*:[^:]*" key == null then
      [ ]
    else
      [ { service = elemAt scope 0; instance = elemAt scope 1; machine = elemAt scope 3; value = clan.exports.${key}; } ]
  ) (attrNames (clan.exports or { }));
  exported = field: filter (export: export.value.${field} or null != null) exports;
  scopedNetworks = map (network: {
    inherit (network) instance;
    inherit (network.value.networking) priority module;
    peersOf =
      name:
      map (export: export.value.peer) (
        filter (export: export.machine == name && export.service == network.service && export.instance == network.instance) (exported "peer")
      );
  }) (exported "networking");
  # Until late 2025, a network listed its peers itself.
  olderNetworks = concatMap (
    instance:
    let
      network = clan.exports.instances.${instance}.networking or null;
      peersOf = name: if network.peers ? ${name} then [ { hosts = [ network.peers.${name}.host ]; } ] else [ ];
    in
    if network == null then [ ] else [ { inherit instance peersOf; inherit (network) priority module; } ]
  ) (attrNames (clan.exports.instances or { }));
  networks = sort (a: b: a.priority > b.priority) (scopedNetworks ++ olderNetworks);

  # The other kinds of network, such as Tor, need a proxy that clan starts.
  isDirect = network: elem network.module [ "clan_lib.network.direct" "clan_lib.network.zerotier" ];
  hostOf = entry: entry.plain or (coreOf entry.var.machine).vars.generators.${entry.var.generator}.files.${entry.var.file}.value;
  addressesIn =
    name: network:
    let
      origin = "inventory.instances.${network.instance}";
      addressesOf =
        peer:
        let
          hosts = map hostOf peer.hosts;
          # Before peers had a port and a user, their hosts were URIs.
          addressOf = host: if peer ? port then { inherit origin host; inherit (peer) port; user = peer.user or null; } else { inherit origin; uri = host; };
        in
        if !isDirect network then
          [ { inherit origin; unusable = "needs clan's own proxy"; } ]
        else if !(tryEval (deepSeq hosts null)).success then
          [ { inherit origin; unusable = "has no address until you run `clan vars generate`"; } ]
        else
          map addressOf (filter isSet hosts);
    in
    concatMap addressesOf (network.peersOf name);

  # The addresses that clan tries, in its order.
  addressesOf =
    name:
    if inInventory name "targetHost" != [ ] then
      inInventory name "targetHost"
    else
      concatMap (addressesIn name) networks ++ inOptions name "targetHost";

  # What clan does about a machine's vars before it switches: it generates the missing ones, and uploads some. This also
  # reads configurations of flakes with a much older clan, so no option is taken for granted.
  varsOf =
    name: config:
    let
      inherit (config.clan.core) vars;
      store = vars.settings.secretStore or null;
      filesOf =
        id: generator:
        let
          # Older versions have no rel_dir.
          rel_dir = if generator.share or false then "shared/${id}" else "per-machine/${name}/${id}";
        in
        map (file: { inherit rel_dir; } // file // { id = "${id}/${file.name}"; }) (attrValues (generator.files or { }));
      files = concatLists (attrValues (mapAttrs filesOf (vars.generators or { })));
      secrets = filter (file: file.secret or false && file.deploy or true && file.neededFor or "" != "partitioning") files;
      # With sops and age, the secrets of users and services are in the system, encrypted for a key on the host.
      isInSystem = file: elem store [ "sops" "age" ] && file.neededFor or "" != "activation";
      inSystem = filter isInSystem secrets;
      # clan's modules silently leave out a secret that has not been generated, even a password or a host key.
      isMissing =
        file:
        if store == "sops" then
          file.path or "" == "/no-such-path"
        else
          !pathExists (config.clan.core.settings.directory + "/secrets/clan-vars/${file.rel_dir}/${file.name}/${file.name}.age");
      sopsKey = "${vars.sops.secretUploadDirectory or "/var/lib/sops-nix"}/key.txt";
    in
    {
      uploads = map (file: file.id) (filter (file: !isInSystem file) secrets);
      missing = map (file: file.id) (filter isMissing inSystem ++ filter (file: !(file.secret or true) && !(file.exists or true)) files);
      keyFiles =
        if inSystem != [ ] && store == "age" then
          [ "${vars.age.secretLocation}/key.txt" ]
        else if config.sops.secrets or { } != { } && config.sops.age.keyFile == sopsKey then
          [ sopsKey ]
        else
          [ ];
    };
in
{
  tool = "clan";
  slow = true;
  names = attrNames machines;
  shared = { };
  inherit addressesOf;
  # Why a configuration must not be deployed, whichever map has it; null if there is no reason. It doesn't use `clan`.
  refusalOf =
    { config, ... }:
    let
      name = config.clan.core.settings.machine.name or "MACHINE";
      inherit (varsOf name config) missing;
      shown = if length missing > 4 then genList (elemAt missing) 3 ++ [ "and more" ] else missing;
    in
    if config ? clan.core.vars && missing != [ ] then
      "clan has not generated these vars yet: ${concatStringsSep ", " shown}; run `clan vars generate ${name}`"
    else
      null;
  node =
    name:
    let
      configuration = configurationOf name;
      addresses = addressesOf name;
      vars = varsOf name configuration.config;
      tags = machines.${name}.tags or [ ];
      # As for colmena, NixOS's option `passthru` has our settings. The module system lists the last module first.
      ours = foldl' (all: set: if set ? deploy-ssh then [ set.deploy-ssh ] ++ all else all) [ ] (configuration.options.passthru.definitions or [ ]);
      hasAddress = addresses != [ ] || any (set: set ? host || set ? ssh.host) ours;
    in
    {
      inherit ours;
      system = configuration;
      fields = {
        tags = filter isName tags;
        manual = !hasAddress || (coreOf name).deployment.requireExplicitUpdate or false;
        # clan uploads the key when it installs a machine, so only the host can tell whether it is missing.
        before = map (file: {
          name = "clan's machine key";
          description = "only clan can upload the key that decrypts this machine's secrets: run `clan vars upload ${name}`";
          check.run = [ "test" "-s" file ];
        }) vars.keyFiles;
      };
      settings = {
        inherit addresses;
        inherit (vars) uploads missing;
        # An empty string in the inventory hides the option, too.
        buildHosts = if machines.${name}.deploy.buildHost or null != null then inInventory name "buildHost" else inOptions name "buildHost";
        otherTags = filter (tag: !isName tag) tags;
      };
    };
}
