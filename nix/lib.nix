# The library of deploy-ssh for flakes. Builtins only, so it needs no nixpkgs.
let
  inherit (builtins)
    attrNames
    concatStringsSep
    elemAt
    filter
    genList
    hasAttr
    isAttrs
    isList
    isString
    length
    mapAttrs
    toJSON
    ;

  refuse = argument: found: wanted: remedy:
    throw "deploy-ssh.lib.mkNodes: ${argument}: got ${found}, but expected ${wanted}. ${remedy}";

  check = import ./check.nix;
  inherit (check.contract null) kind;
  nodePath = name: "nodes." + (if builtins.match "[a-zA-Z0-9_$-]+" name != null then name else toJSON name);

  names = list: if list == [ ] then "none" else concatStringsSep ", " list;

  # Settings that check their options when they are read, so that a wrong item already fails the
  # evaluation.
  checked =
    where: ssh:
    if isAttrs ssh && isList (ssh.options or null) then
      ssh
      // {
        options = genList (
          i:
          let
            item = elemAt ssh.options i;
            place = "${where}.options[${toString i}]";
          in
          if !isString item then
            refuse place (kind item) check.definitions.option.description "Write it as a string"
          else if !check.matches "option" item then
            refuse place (check.shown item) check.definitions.option.description "Write \"Port=2222\", say"
          else if check.refused item != null then
            refuse place (check.shown item) "an option that deploy-ssh doesn't set itself" "Remove it: ${check.refused item}"
          else
            item
        ) (length ssh.options);
      }
    else
      ssh;
  withChecked = where: settings: if settings ? ssh then settings // { ssh = checked "${where}.ssh" settings.ssh; } else settings;

  systems = [
    "x86_64-linux"
    "aarch64-linux"
    "x86_64-darwin"
    "aarch64-darwin"
  ];

  arguments = [
    "nixosConfigurations"
    "nodes"
    "defaults"
    "order"
    "combined"
    "recipients"
    "rollout"
  ];
in
{
  # Option types for the module system; takes nixpkgs' lib.
  types = import ./types.nix;

  # mkModule returns a module: steps, facts and secrets behind a typed configuration.
  #
  #   name      begins the names of its steps in plans and reports
  #   version   for people
  #   config    the fields of its configuration, each a JSON Schema; one without `default` is mandatory
  #   make      { config, node, name }: { secrets, facts, before, after }, as a node has them
  #
  # Its use is `modules = [ (postgres { major = 17; }) ]`.
  mkModule = import ./module.nix;

  # Modules that bring a service's data to its new place before the switch; see docs/data.md.
  #
  #   moveData { service = "shop.service"; from = "/var/lib/shop"; to = "/srv/shop"; }
  #   postgresUpgrade { from = 17; to = 18; }
  inherit (import ./data) moveData postgresUpgrade;

  # runDeployTest returns a NixOS test that deploys a node from its old system to its new one; see docs/testing.md.
  runDeployTest = import ./deploytest;

  # The type of a field that takes a secret, `{ age = ./db.age; }`, and of one that takes a package.
  secret."$ref" = "#/$defs/source";
  package."$ref" = "#/$defs/program";

  # checks returns a flake's checks of a node map, by system:
  #
  #   checks = deploy-ssh.lib.checks self;
  #
  # Given only the map, as in `checks self.nodes`, it can't tell whether a node without `toplevel` has a configuration.
  # The evaluation fails with all problems of a map that the program would refuse. It evaluates no
  # NixOS system and builds one line of text.
  checks =
    given:
    let
      isFlake = given ? outputs && given ? sourceInfo;
      map = if isFlake then given.nodes or (throw "deploy-ssh.lib.checks: the flake has no output `nodes`; pass the node map itself") else given;
      written = (check.contract map).map;
      # A map with only defaults applies to all configurations. Without the flake, one placeholder node is checked instead.
      # The same goes for one that only adds settings to the map of another tool.
      hasOtherMap = check.hasOtherMap given;
      implied = if isFlake && !hasOtherMap then mapAttrs (_: _: { }) (given.nixosConfigurations or { }) else { NAME = { }; };
      contract = if written ? onlyDefaults then (check.contract (map // { nodes = implied; })).map else written;
      hasDefault = p: p ? unlessTheirs && (!isFlake || hasOtherMap) || p ? configuration && (!isFlake || written ? onlyDefaults || hasOtherMap || given ? nixosConfigurations.${p.configuration});
      explained = p: if p ? configuration then p // { text = "there is no nixosConfigurations.${p.configuration}, and ${p.text}"; } else p;
      problems = builtins.map explained (filter (p: !hasDefault p) ((import ./validate.nix).contract contract));
      lines = builtins.map (p: "\n  ${if p.path == "" then "" else "${p.path}: "}${p.text}") problems;
      derivationFor =
        system:
        derivation {
          name = "deploy-ssh-nodes";
          inherit system;
          builder = "/bin/sh";
          args = [
            "-c"
            "echo 'nodes: ${toString (length contract.nodes)}' > $out"
          ];
        };
    in
    if problems != [ ] then
      throw "deploy-ssh.lib.checks: the node map is refused:${concatStringsSep "" lines}"
    else
      builtins.listToAttrs (
        builtins.map (name: {
          inherit name;
          value.deploy-ssh-nodes = derivationFor name;
        }) systems
      );

  # mkNodes returns a node map for the flake output `nodes`.
  #
  #   nixosConfigurations   the systems by name, as in the flake's output
  #   nodes                 nodes by name, or a list of nodes in deploy order, each with its
  #                         `name`; docs/reference/node-map.md has their fields
  #   defaults              shared settings: { ssh = { user, port, key, options }; elevate; deploy }
  #   rollout               how to go through the nodes: { parallel = 4; maxFailures = "5%"; }
  #   order                 the node names in deploy order, when `nodes` is no list
  #   combined              one system of all nodes, for --combined: a configuration, a
  #                         derivation, a store path, or the name of a configuration,
  #                         which then isn't a node
  #   recipients            the public keys of those who can read the map's secrets
  #
  # A node without `toplevel` gets the configuration of its name; one with `profiles` needs none. A list has exactly the nodes to
  # deploy; otherwise every configuration is a node. This evaluates no system. An item of `options`
  # that isn't a bare Key=Value fails when it is read.
  mkNodes =
    args:
    let
      # `nodes` may be a short map, with its settings beside the nodes.
      isSetting =
        name:
        isAttrs (written.nodes or null)
        && written.nodes ? ${name}
        && !(hasAttr name configurations || written.nodes.${name} ? toplevel || written.nodes.${name} ? profiles || written.nodes.${name} ? config);
      shortSettings = filter isSetting [ "defaults" "rollout" "recipients" "order" ];
      given = builtins.foldl' (
        all: name:
        if written ? ${name} then
          throw "deploy-ssh.lib.mkNodes: `${name}` is given twice, in `nodes` and beside it. Keep one of them"
        else
          all // { ${name} = written.nodes.${name}; nodes = builtins.removeAttrs all.nodes [ name ]; }
      ) written shortSettings;

      written =
        if !isAttrs args then
          refuse "its argument" (kind args) "an attribute set" "Write mkNodes { nixosConfigurations = self.nixosConfigurations; }"
        else
          let
            unknown = filter (name: !(builtins.elem name arguments)) (attrNames args);
          in
          if unknown != [ ] then
            refuse "its argument" "the unknown ${names unknown}" "only ${names arguments}" "Remove it or correct its spelling"
          else if !(args ? nodes || args ? nixosConfigurations) then
            refuse "its argument" "neither `nodes` nor `nixosConfigurations`" "one of them or both" "Add nixosConfigurations = self.nixosConfigurations"
          else
            args;

      configurations =
        let
          v = written.nixosConfigurations or { };
        in
        if isAttrs v && (v.type or null) != "derivation" then
          v
        else
          refuse "nixosConfigurations" (kind v) "an attribute set of NixOS configurations by name" "Write nixosConfigurations = self.nixosConfigurations";

      complete =
        where: name: node:
        if !isAttrs node || (node.type or null) == "derivation" then
          refuse where (kind node) "the settings of a node, an attribute set" "Write { host = \"…\"; ssh = { … }; }, and a system as its `toplevel`"
        else if node ? toplevel || node ? profiles.system then
          withChecked where node
        else if node ? config then
          node
        else if hasAttr name configurations then
          withChecked where node // { toplevel = configurations.${name}; }
        else if node ? profiles then
          withChecked where node
        else
          refuse where "no `toplevel` and no configuration of this name (there are: ${names (attrNames configurations)})"
            "one of the two"
            (
              if builtins.elem name arguments then
                "`${name}` belongs beside `nodes`, not among them: write mkNodes { ${name} = …; nodes = …; }"
              else
                "Add `toplevel`, or correct the name"
            );

      nodes =
        let
          v = given.nodes or { };
        in
        if isList v then
          genList (
            i:
            let
              node = elemAt v i;
            in
            if !isAttrs node || !isString (node.name or null) then
              refuse "nodes[${toString i}]" (if isAttrs node then "a node without `name`" else kind node) "a node with a name" "Write { name = \"…\"; … }"
            else
              complete (nodePath node.name) node.name node
          ) (length v)
        else if isAttrs v && (v.type or null) != "derivation" then
          mapAttrs (name: _: complete (nodePath name) name (v.${name} or { })) (
            (if combinedName == null then configurations else builtins.removeAttrs configurations [ combinedName ]) // v
          )
        else
          refuse "nodes" (kind v) "an attribute set by node name, or a list of nodes" "Write nodes = { web.host = \"…\"; }";
      # The name of a configuration; null where there is none.
      combinedName =
        let
          v = given.combined or null;
        in
        if !isString v || builtins.substring 0 1 v == "/" then
          null
        else if hasAttr v configurations then
          v
        else
          refuse "combined" (toJSON v) "a system, or the name of a configuration (there are: ${names (attrNames configurations)})" "Correct the name";
    in
    builtins.intersectAttrs { order = null; rollout = null; recipients = null; } given
    // {
      inherit nodes;
      defaults = withChecked "defaults" (given.defaults or { });
    }
    // (if given ? combined then { combined = if combinedName == null then given.combined else configurations.${combinedName}; } else { });
}
