# Turns the node map that people write into the one form that the program reads.
#
# This is the text of `nix eval REF --apply`, so it stands alone: it uses builtins of Nix 2.8 and
# later, and no import, since --apply can't read files.
#
# Its result has four parts, and forces nothing that the reader doesn't ask for:
# - `answer`, the contract: names, order and settings. It forces no system. Its texts remember what
#   they refer to, because newer Nix copies a flake to the store only for such a text.
# - `map`, the same with texts that are nothing but texts.
# - `systems`, by node. The map's `combined`, one system of all nodes, has the name "". A profile is NODE/NAME, and
#   NODE/NAME/settings without its package.
# - `written NAME`, one of those, when the store has its derivations.
#
# It promises three things:
# - It builds nothing. Only files that steps put on hosts are copied to the store.
# - It returns all mistakes at once in `problems`, instead of failing at the first one.
# - It returns unknown attributes by name with the value null, without forcing them, so that the
#   schema can refuse them by name.
{
  # The `$defs` of schema.json, which say what fields there are. This reads only `properties`,
  # `additionalProperties`, `items`, `anyOf`, `$ref`, `readOnly`, `x-store` and `x-private`.
  definitions,
  # The functions in uses.nix and profiles.nix.
  uses,
  profilesWith,
  # Says why a NixOS configuration must not be deployed although it builds, or returns null.
  refusalOf ? (_: null),
}:
input:
let
  inherit (builtins)
    all
    attrNames
    attrValues
    concatMap
    deepSeq
    elem
    elemAt
    filter
    fromJSON
    genList
    getContext
    groupBy
    hasAttr
    head
    intersectAttrs
    isAttrs
    isList
    isString
    length
    listToAttrs
    mapAttrs
    match
    pathExists
    replaceStrings
    seq
    storeDir
    stringLength
    substring
    tail
    toJSON
    typeOf
    unsafeDiscardOutputDependency
    unsafeDiscardStringContext
    ;

  # The fields that this expression adds to what people write.
  resultsOf = definition: filter (name: definition.properties.${name}.readOnly or false) (attrNames definition.properties);
  mapResults = resultsOf definitions.contract;
  nodeResults = resultsOf definitions.node;

  isDerivation = v: isAttrs v && (v.type or null) == "derivation";
  # This only checks the shape, because `config` is expensive and may throw. Without `options`
  # it is a hand-written set, which is cheap.
  isConfiguration =
    v: isAttrs v && v ? config && !(v ? toplevel) && !isDerivation v && (v ? options || v.config ? system);

  # What a person would call the value.
  kind =
    v:
    if isDerivation v then
      "a package" + (if isString (v.name or null) then " (${unsafeDiscardStringContext v.name})" else "")
    else if v ? activationPackage then
      "a home-manager configuration"
    else if isConfiguration v then
      "a ${if v.class or null == "darwin" then "nix-darwin" else "NixOS"} configuration"
    else if isSource v then
      "a secret, which others could see here (only `secrets`, `stdin`, `put.text` and module fields of the type `lib.secret` take one)"
    else
      {
        bool = "a boolean";
        float = "a number";
        int = "a number";
        lambda = "a function";
        list = "a list";
        null = "null";
        path = "a Nix path";
        set = "an attribute set";
        string = "a string";
      }
      .${typeOf v} or "a value of type ${typeOf v}";

  # This only looks at names, like the other questions about shapes.
  isSource =
    v:
    isAttrs v
    && elem (attrNames (removeAttrs v [ "__toString" ])) (map (name: [ name ]) (attrNames definitions.source.properties));

  # A path as people write it, below their flake.
  relative =
    path:
    let
      parts = match "${storeDir}/[^/]+/(.*)" (toString path);
    in
    if parts == null then toString path else head parts;

  # A value for JSON, without copying anything to the store. A note replaces a value that JSON
  # can't express.
  scalar =
    v:
    if
      elem (typeOf v) [
        "bool"
        "float"
        "int"
        "null"
        "string"
      ]
    then
      v
    else
      { "$nix" = kind v; };
  plain = v: if isList v then map scalar v else scalar v;

  # A value with the fields that a schema has for it; unknown ones by name, without their value, and
  # none that are null. Texts remember what they refer to.
  fields =
    schema: v:
    let
      resolve = schema: definitions.${replaceStrings [ "#/$defs/" ] [ "" ] (schema."$ref" or "")} or schema;
      referred = resolve schema;
      # A list or a set has one of several forms.
      forms = filter (
        form: if isList v then form ? items else form ? properties || isAttrs (form.additionalProperties or null)
      ) (map resolve referred.anyOf);
      whole =
        if !(referred ? anyOf) then
          referred
        else if forms == [ ] then
          { }
        else
          head forms;
    in
    if isList v && whole ? items then
      map (fields whole.items) v
    else if whole."x-private" or false && isString v && substring 0 (stringLength storeDir + 1) v == "${storeDir}/" then
      { "$nix" = "a file in the Nix store, where all users can read it"; }
    else if whole."x-store" or false && typeOf v == "path" && !pathExists v then
      { "$nix" = "the path ${relative v}, where Nix finds no file (if it is new in a git repository, run `git add` first)"; }
    else if whole."x-store" or false && (isDerivation v || typeOf v == "path") then
      "${if isDerivation v && !(v.outputSpecified or false) then v.bin or v else v}"
    else if isAttrs v && !isDerivation v && whole ? properties then
      mapAttrs (name: _: if hasAttr name whole.properties then fields whole.properties.${name} v.${name} else null) (
        removeAttrs v ([ "__toString" ] ++ filter (name: hasAttr name whole.properties && v.${name} == null) (attrNames v))
      )
    else if isAttrs v && !isDerivation v && isAttrs (whole.additionalProperties or null) then
      # An entry that is null is none, except in data.
      mapAttrs (_: fields whole.additionalProperties) (
        if (resolve whole.additionalProperties) ? properties then
          removeAttrs v (filter (name: v.${name} == null) (attrNames v))
        else
          v
      )
    else
      plain v;

  # What a text refers to.
  needsOf =
    text:
    let
      context = getContext text;
    in
    concatMap (
      path:
      if context.${path} ? outputs then
        map (output: {
          drvPath = path;
          inherit output;
        }) context.${path}.outputs
      else
        [ { inherit path; } ]
    ) (attrNames context);

  # Fields, with what their steps, facts, secrets and passwords refer to.
  withNeeds =
    settings:
    let
      text = toJSON {
        before = settings.before or null;
        duringReboot = settings.duringReboot or null;
        after = settings.after or null;
        facts = settings.facts or null;
        secrets = settings.secrets or null;
        elevate = settings.elevate or null;
        modules = map (module: removeAttrs module [ "config" "fields" ]) (settings.modules or [ ]);
      };
      needs = needsOf text;
    in
    settings // (if needs == [ ] then { } else { inherit needs; });

  # Problems are { path, text }, the path as `nodes.web.toplevel`.
  problem = path: text: { inherit path text; };
  unique = problems: map head (attrValues (groupBy toJSON problems));
  quoted = name: if match "[a-zA-Z0-9_$-]+" name != null then name else toJSON name;
  nodePath = name: "nodes.${quoted name}";

  # A set for looking up which texts are in a list.
  setOf = groupBy (text: text);

  wanted = "expected a node map: an attribute set of nodes by name, such as { web.host = \"web.example.org\"; }, or a list of nodes";

  # -- the map ---------------------------------------------------------------

  # A configuration may be called `nodes`, too.
  listsNodes = v: isAttrs v && v ? nodes && !isConfiguration v.nodes;
  # A short map has its settings beside the nodes. An entry with a system of its own is a node, whatever its name.
  isSetting = name: input ? ${name} && !(isConfiguration input.${name} || input.${name} ? toplevel || input.${name} ? profiles);
  shortSettings = if isAttrs input && !listsNodes input && !isDerivation input then filter isSetting [ "defaults" "rollout" "recipients" "order" ] else [ ];
  value = if shortSettings == [ ] then input else intersectAttrs (setOf shortSettings) input // { nodes = removeAttrs input shortSettings; };

  hasNodes = listsNodes value;
  given = if hasNodes then value.nodes else value;
  hasOrder = hasNodes && (value.order or null) != null;
  ordered = isList given || hasOrder;
  # Such a map takes its nodes from elsewhere in the flake.
  onlySettings = given == { } && (shortSettings != [ ] || !hasNodes);

  mapProblems =
    if isDerivation value || isConfiguration value || !(isList value || isAttrs value) then
      [ (problem "" "got ${kind value}, but ${wanted}") ]
    else if isDerivation given || isConfiguration given || !(isList given || isAttrs given) then
      [ (problem "nodes" "got ${kind given}, but expected a list of nodes, or an attribute set of nodes by name") ]
    else if (if isList given then given == [ ] else attrNames given == [ ]) then
      [ (problem (if hasNodes then "nodes" else "") "there are no nodes; ${wanted}") ]
    else if hasNodes then
      map (name: problem name "deploy-ssh computes this field itself; remove it") (
        filter (name: hasAttr name value) mapResults
      )
    else
      [ ];
  isMap = onlySettings || all (p: p.path != "" && p.path != "nodes") mapProblems;

  # -- the nodes as { name, path, place, node, problems } -----------------------

  entry = name: path: node: {
    inherit name path node;
    problems = [ ];
  };
  broken = path: text: {
    inherit path;
    problems = [ (problem path text) ];
  };
  isNode = v: isAttrs v && !isDerivation v;

  fromList = genList (
    i:
    let
      node = elemAt given i;
      place = "nodes[${toString i}]";
    in
    if !isNode node || isConfiguration node then
      broken place "got ${kind node}, but expected a node: { name = \"…\"; toplevel = …; }"
    else if !(node ? name) then
      broken place "the node has no `name`; a list entry needs one: { name = \"…\"; toplevel = …; }"
    else if !isString node.name then
      broken "${place}.name" "got ${kind node.name}, but expected a string"
    else
      entry (unsafeDiscardStringContext node.name) (nodePath (unsafeDiscardStringContext node.name)) node // { inherit place; }
  ) (length given);

  fromAttrs = map (
    name:
    let
      node = given.${name};
      path = nodePath name;
    in
    if !isNode node then
      broken path "got ${kind node}, but expected a node: { toplevel = …; }, or a NixOS configuration"
    else if !isConfiguration node && (node.name or null) != null && node.name != name then
      broken "${path}.name" "got ${
        if isString node.name then toJSON node.name else kind node.name
      }; a node is named after its attribute, so remove this field"
    else
      entry name path (if isConfiguration node && node.class or null == "darwin" then { profiles.system = node; } else node) // { place = path; }
  );

  # The order must name every node once. Otherwise it is a problem, and the nodes go by name.
  names = attrNames given;
  order = if hasOrder then value.order else names;
  orderProblems =
    if !hasOrder then
      [ ]
    else if isList given then
      [ (problem "order" "`nodes` is a list, which has an order already; remove `order`") ]
    else if !isList order || !all isString order then
      [ (problem "order" "got ${if isList order then "a list with items that aren't strings" else kind order}, but expected a list of node names") ]
    else
      concatMap (
        name:
        if hasAttr name inOrder then
          [ ]
        else
          [ (problem "order" "the node ${toJSON name} is missing; `order` names every node once") ]
      ) names
      ++ concatMap (
        name: if hasAttr name given then [ ] else [ (problem "order" "there is no node ${toJSON name}") ]
      ) order
      ++ (
        if length order == length (attrNames inOrder) then
          [ ]
        else
          [ (problem "order" "a node is named twice; `order` names every node once") ]
      );
  inOrder = setOf order;

  entries =
    if !isMap then
      [ ]
    else if isList given then
      fromList
    else
      fromAttrs (if orderProblems == [ ] then order else names);
  sound = map (
    entry:
    entry
    // {
      written = if isConfiguration entry.node then { } else fields definitions.node (removeAttrs entry.node ([ "toplevel" "modules" "profiles" "profilesOrder" ] ++ nodeResults));
      modules = modules.of entry;
      profiles = profiles.of entry (hasToplevel entry);
    }
  ) (filter (entry: entry.problems == [ ]) entries);

  # Nodes with the same name, in lists; each one after the first is a problem.
  duplicates = concatMap (
    same:
    map (
      entry:
      problem entry.place "the name ${toJSON entry.name} is taken by ${(head same).place}; node names must be unique"
    ) (tail same)
  ) (attrValues (groupBy (entry: entry.name) sound));

  # -- toplevels ---------------------------------------------------------------

  isStorePath =
    text:
    substring 0 (stringLength storeDir + 1) text == "${storeDir}/"
    && match "[0-9abcdfghijklmnpqrsvwxyz]{32}-[0-9a-zA-Z+._?=-]+" (substring (stringLength storeDir + 1) (-1) text) != null;

  # What is content-addressed, or has such a part, has a placeholder until its build shows its path.
  isPlaceholder = text: match "/[0-9a-z]{52}" text != null && getContext text != { };
  knownPath = text: if isPlaceholder text then null else unsafeDiscardStringContext text;

  # Determinate Nix writes derivations in the background. A look at one waits until the store has it.
  write = drv: pathExists (unsafeDiscardOutputDependency drv.drvPath);
  # A text can't be asked for its derivations, but the store has those before any other that needs them.
  writeText = text: getContext text == { } || write (derivation { name = "deploy-ssh"; system = "none"; builder = text; });

  readDerivation = drv: {
    written = write drv;
    toplevel = knownPath "${drv.outPath}";
    drvPath = unsafeDiscardStringContext drv.drvPath;
    system = plain (drv.system or null);
  };
  # The text of a store path remembers the derivation that it comes from.
  readText =
    text:
    let
      context = getContext text;
      origins = filter (path: context.${path} ? outputs) (attrNames context);
    in
    {
      toplevel = knownPath text;
      drvPath = if length origins == 1 then unsafeDiscardStringContext (elemAt origins 0) else null;
      system = null;
      written = origins == [ ] || writeText text;
    }
    // (if origins == [ ] && context != { } then { copied = true; } else { });
  # Null for what is neither a derivation nor a store path.
  readPackage =
    v:
    if isDerivation v then
      readDerivation v
    else if isString v && (isStorePath v || isPlaceholder v) then
      readText v
    else
      null;
  # What a configuration says about logins, as { sshd }, unless it lets root in on port 22. The system's derivation has
  # forced all of these values, so they cost nothing. Tailscale SSH answers in sshd's place.
  readLogins =
    config:
    let
      sshd = config.services.openssh;
      settings = sshd.settings or { };
      listed = name: if isList (settings.${name} or null) then settings.${name} else [ ];
      isPattern = entry: match ".*[*?!@].*" entry != null;
      admits = name: entries: entries == [ ] || builtins.any (entry: entry == name || isPattern entry) entries;
      # A Match block may let root in from some addresses.
      hasException = length (builtins.split "PermitRootLogin" (sshd.extraConfig or "")) > 1;
      forbidsRoot =
        elem (settings.PermitRootLogin or null) [ "no" "forced-commands-only" ] && !hasException
        || !admits "root" (listed "AllowUsers")
        || elem "root" (listed "DenyUsers");

      ownPorts = map (address: address.port or null) (sshd.listenAddresses or [ ]);
      ports = filter (port: port != null) ownPorts ++ (if ownPorts == [ ] || elem null ownPorts then sshd.ports or [ 22 ] else [ ]);

      users = config.users.users or { };
      hasKey = user: user.openssh.authorizedKeys.keys or [ ] != [ ] || user.openssh.authorizedKeys.keyFiles or [ ] != [ ];
      isAdmin = name: name != "root" && elem "wheel" (users.${name}.extraGroups or [ ]) && admits name (listed "AllowUsers");
      admins = filter isAdmin (attrNames users);
      hasOnlyDoas = config.security.doas.enable or false && !(config.security.sudo.enable or true || config.security.sudo-rs.enable or false);

      tailscale = config.services.tailscale or { };
      hasTailscaleSSH = tailscale.enable or false && elem "--ssh" (tailscale.extraUpFlags or [ ] ++ tailscale.extraSetFlags or [ ]);
      found =
        if config.services.openssh.enable or false && (forbidsRoot || !elem 22 ports) && !hasTailscaleSSH then
          {
            sshd = {
              inherit forbidsRoot ports;
              admin = head (filter (name: hasKey users.${name}) admins ++ admins ++ [ "" ]);
              elevate = if hasOnlyDoas then "doas" else "sudo";
            };
          }
        else
          { };
    in
    if (builtins.tryEval (deepSeq found null)).success then found else { };
  readToplevel =
    v:
    if v ? "$refused" then # by a reader of another tool's map
      { refused = v."$refused"; }
    else if readPackage v != null then
      readPackage v
    else if v ? activationPackage then
      { problem = "got ${kind v}, which is not a system; use it as the node's `profiles.home`"; }
    else if isConfiguration v then
      if !(v.config ? system.build.toplevel) then
        throw "the NixOS configuration has no config.system.build.toplevel"
      else if isDerivation v.config.system.build.toplevel then
        readDerivation v.config.system.build.toplevel // readLogins v.config // (if refusalOf v == null then { } else { refused = refusalOf v; })
      else
        { problem = "config.system.build.toplevel is ${kind v.config.system.build.toplevel}; expected a derivation"; }
    else
      {
        problem = "got ${
          if isString v then "the string ${toJSON (unsafeDiscardStringContext v)}" else kind v
        }, but expected a system: a derivation, a NixOS configuration, or a store path ${storeDir}/…";
      };

  # A system, or a problem as `map` has them.
  readSystem =
    path: v:
    let
      result = readToplevel v;
    in
    if result ? problem then { problem = problem path result.problem; } else result;

  hasToplevel = entry: isConfiguration entry.node || entry.node ? toplevel;
  # Only the caller can see the flake's nixosConfigurations. It drops this problem if they include `configuration`.
  noToplevel =
    entry:
    problem entry.path "the node has no `toplevel`; add its system: a derivation, a NixOS configuration, or a store path"
    // {
      configuration = entry.name;
    };
  systemOf =
    entry:
    let
      path = "${entry.path}.toplevel";
      toplevel = if isConfiguration entry.node then entry.node else entry.node.toplevel or null;
    in
    if toplevel == null && entry.profiles.names != [ ] then
      { system = unwritten."${entry.name}/${head entry.profiles.names}".system or null; } # for modules
    else if toplevel == null then
      { problem = noToplevel entry; }
    else if toplevel ? "$profile" || profiles.kindOf toplevel == "darwin" then # the first is from a reader
      profiles.read path true toplevel."$profile" or toplevel
    else
      readSystem path toplevel;
  profilesOf =
    entry:
    concatMap (
      name:
      let
        read = withPackage: profiles.read "${entry.path}.profiles.${name}" withPackage entry.node.profiles.${name};
      in
      [
        { name = "${entry.name}/${name}"; value = read true; }
        { name = "${entry.name}/${name}/settings"; value = read false; }
      ]
    ) entry.profiles.names;
  profiles = profilesWith {
    inherit
      definitions
      fields
      isConfiguration
      isDerivation
      kind
      needsOf
      problem
      readPackage
      writeText
      ;
  };

  # Nodes that share one system need none of their own.
  hasCombined = isMap && hasNodes && value ? combined;
  systems = mapAttrs (_: system: removeAttrs system [ "written" ]) unwritten;
  unwritten =
    listToAttrs (
      map (entry: {
        inherit (entry) name;
        value = systemOf entry;
      }) sound
      ++ concatMap profilesOf sound
    )
    // {
      "" = if value.combined == null then { toplevel = null; } else readSystem "combined" value.combined;
    };

  defaults = if isMap && hasNodes && isAttrs (value.defaults or null) then value.defaults else { };
  modules = uses {
    inherit
      defaults
      definitions
      fields
      hasCombined
      isConfiguration
      kind
      problem
      systems
      ;
  };

  # -- a node as the contract has it ---------------------------------------------

  # Such a secret only adds to another tool's secret of its name. It gets that name as its source.
  lacksSource = v: isAttrs v && v != { } && all (name: definitions.secret.properties ? ${name} && !(definitions.source.properties ? ${name})) (attrNames v);
  sourceProblems =
    entry:
    let
      secrets = if isAttrs (entry.written.secrets or null) then entry.written.secrets else { };
      text = name: "got `${builtins.concatStringsSep "`, `" (attrNames secrets.${name})}`, but expected one of `age`, `command`, `file` and `secret`, which says where the secret comes from";
    in
    map (name: problem "${entry.path}.secrets.${quoted name}" (text name) // { unlessTheirs = entry.name; }) (
      filter (name: lacksSource secrets.${name}) (attrNames secrets)
    );

  settings =
    entry:
    let
      modules = entry.modules.used;
      inherit (entry) written;
      withSource = name: secret: if lacksSource secret then secret // { secret = name; } else secret;
    in
    withNeeds (
      written
      // (if isAttrs (written.secrets or null) then { secrets = mapAttrs withSource written.secrets; } else { })
      // (if modules == [ ] then { } else { inherit modules; })
      // (if entry.profiles.names == [ ] then { } else { profilesOrder = entry.profiles.order; noNixOS = !hasToplevel entry; })
    );
  settingsProblems =
    entry:
    (if hasToplevel entry || hasCombined || entry.profiles.names != [ ] || entry.profiles.problems != [ ] then [ ] else [ (noToplevel entry) ])
    ++ entry.profiles.problems
    ++ sourceProblems entry
    # A failed ssh-keyscan leaves an empty file, and the node would trust whoever answers first.
    ++ (if entry.written.ssh.hostKey or null == "" then [ (problem "${entry.path}.ssh.hostKey" "it is empty; add the host's public keys, or remove the field to trust the first key that the host shows") ] else [ ])
    ++ (
      if isConfiguration entry.node then
        [ ]
      else
        map (name: problem "${entry.path}.${name}" "deploy-ssh computes this field itself; remove it") (
          filter (name: hasAttr name entry.node) nodeResults
        )
    );

  # Unknown fields, by name.
  answer =
    (if isMap && hasNodes then mapAttrs (_: _: null) (removeAttrs value (attrNames definitions.contract.properties)) else { })
    // (if isMap && !onlySettings && !hasNodes && all (entry: isConfiguration entry.node) sound then { onlyConfigurations = true; } else { })
    // (if onlySettings then { onlyDefaults = true; } else { })
    // {
      version = 1;
      inherit ordered outline;
      defaults =
        if isMap && hasNodes && isAttrs (value.defaults or null) then
          withNeeds (fields definitions.contract.properties.defaults (removeAttrs value.defaults [ "modules" ]))
        else if isMap && hasNodes && (value.defaults or null) != null then
          scalar value.defaults
        else
          { };
      nodes = map (entry: settings entry // { inherit (entry) name; }) sound;
      recipients = fields definitions.contract.properties.recipients (if hasNodes then value.recipients or null else null);
      rollout = fields definitions.rollout (if hasNodes then value.rollout or null else null);
      # Whether there is one, which may throw.
      combined = if hasCombined then { } else null;
      problems =
        mapProblems
        ++ (if isMap then orderProblems else [ ])
        ++ concatMap (entry: entry.problems) entries
        ++ duplicates
        ++ concatMap settingsProblems sound
        ++ unique (modules.shared.problems ++ concatMap (entry: entry.modules.problems) sound);
    };

  # What decides how the map combines with another tool's; see internal/nodemap/layer.
  outline = {
    standsAlone = !isMap || isList given || hasCombined;
    isEmpty = input == { };
    needsNames = hasOrder || modules.shared.modules != [ ];
    entries = listToAttrs (
      map (entry: {
        inherit (entry) name;
        value = { hasSystem = hasToplevel entry || elem "system" entry.profiles.names; profilesOrder = entry.profiles.given; };
      }) sound
    );
  };
in
{
  inherit answer systems writeText;

  # The map with an empty node for each name that it lacks.
  withNodes =
    more:
    (if hasNodes then value else { })
    // { nodes = mapAttrs (_: _: { }) (setOf more) // given; }
    // (if hasOrder && isList order then { order = order ++ filter (name: !elem name order) more; } else { });

  # For modules.
  inherit
    fields
    isSource
    kind
    relative
    scalar
    ;

  map = fromJSON (unsafeDiscardStringContext (toJSON answer));

  written = name: deepSeq systems.${name} (seq (unwritten.${name}.written or true) systems.${name});
}
