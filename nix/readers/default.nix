# Stands in front of contract.nix and lets it read the maps of other tools, too. Like contract.nix it is a text for
# `nix eval --apply`, so it imports nothing.
#
# A reader turns another tool's map into
# - `names`, those of its nodes,
# - `node NAME`: { system, settings, ours }, perhaps without a system. `settings` are the tool's own, as plain data, which package othertools
#   translates. `ours` is a list of sets with fields of our nodes, the shared ones first. `fields` are those that selection needs.
# - `shared`: the tool's settings of the whole map,
# - `slow`, if the settings of each node cost a run of the module system.
{
  # contract.nix, applied to its request, and the `$defs` of schema.json.
  contract,
  definitions,
  # The functions of the other files in this folder.
  deployRs,
  colmena,
  clan,
  hive,
  sharedPkgs,
}:
# isHive: whether the reference says that the value is a hive of colmena. One with nothing but nodes has no telling shape.
# together: the nodes whose systems this process evaluates, in their order.
isHive: together: value:
let
  inherit (builtins)
    all
    any
    attrNames
    attrValues
    concatLists
    elem
    filter
    getContext
    head
    isAttrs
    isList
    isString
    length
    listToAttrs
    match
    storeDir
    stringLength
    toJSON
    zipAttrsWith
    ;

  isDerivation = v: isAttrs v && (v.type or null) == "derivation";
  isSystem = v: isDerivation v || isAttrs v && v ? config || isString v && match "${storeDir}/.*" v != null;
  members = v: if isList v then v else if isAttrs v then attrValues v else [ ];
  byName = names: f: listToAttrs (map (name: { inherit name; value = f name; }) names);

  couldBeOurs = isList value || value ? nodes || any (node: node ? toplevel || node ? extendModules) (members value);
  reader =
    if isDerivation value then
      null
    else if value ? clanInternals && value ? inventory then
      clan value
    else if (colmena value).isEvaluated then
      colmena (sharedPkgs together value)
    else if isHive && !couldBeOurs || value ? meta.nixpkgs || value ? network.nixpkgs then
      colmena (sharedPkgs together (hive value))
    else if isAttrs (value.nodes or null) && !(value.nodes ? extendModules) && any (node: node ? hostname && node ? profiles && !(node ? toplevel)) (attrValues value.nodes) then
      deployRs value
    else
      null;

  # A value that nobody can have meant as a node map: it has no field of ours, and no system where one could be.
  written = definition: filter (name: !(definition.properties.${name}.readOnly or false)) (attrNames definition.properties);
  has = definition: v: isAttrs v && any (name: elem name (written definition)) (attrNames v);
  unrelated =
    isDerivation value
    ||
      !isSystem value
      && !has definitions.contract value
      && any (entry: entry != { }) (members value)
      && !any (entry: isSystem entry || has definitions.node entry || any isSystem (members entry)) (members value);

  # Sets merge, lists join, and otherwise the last value wins.
  merge =
    values:
    if length values == 1 then
      head values
    else if all (v: isAttrs v && !isSystem v) values then
      zipAttrsWith (_: merge) values
    else if all isList values then
      concatLists values
    else
      builtins.elemAt values (length values - 1);

  theirs = byName reader.names reader.node;
  nodes = byName reader.names (
    name:
    let
      node = theirs.${name};
    in
    builtins.addErrorContext "while reading the node ${name}" (
      (if node ? system then { toplevel = node.system; } else { }) // merge ([ node.fields ] ++ node.ours)
    )
  );

  # The contract with the settings of some nodes of another tool. `unread` are those for which the program must ask next.
  reading =
    read: unread:
    (contract { nodes = byName reader.names (_: { toplevel = null; }) // byName read (name: nodes.${name}); }).answer
    // {
      theirs = {
        inherit (reader) tool shared;
        inherit unread;
        nodes = byName read (name: theirs.${name}.settings);
      };
    };
  # A node that needs other nodes has all of them read.
  share =
    names:
    if !any (name: nodes.${name} ? dependsOn || nodes.${name} ? deploy.buildHost) names then
      reading names [ ]
    else if isSlow then
      reading names reader.names
    else
      reading reader.names [ ];

  own = contract value;
  isSlow = reader.slow or false;
  answerReading =
    most: patterns:
    let
      named = filter (name: patterns == null || any (pattern: match pattern name != null) patterns) reader.names;
      # The program must know these before a node can import from a derivation.
      hasBuilders = reader.shared.machinesFile or null != null;
    in
    if reader == null then
      own.answer // (if own.answer.problems != [ ] && unrelated then { theirs.unrelated = if isDerivation value then "package" else "data"; } else { })
    else if isSlow && (length named > most || hasBuilders) then
      reading [ ] named
    else
      share named;

  # Whether the run will probably need a node's system; see `candidate` in internal/flake/candidates.go.
  isExpected =
    candidate:
    let
      node = nodes.${candidate.name};
      hasTags = all (pattern: any (tag: match pattern tag != null) (node.tags or [ ]));
      isSelected = any hasTags candidate.include && !any hasTags candidate.exclude;
      isWithheld = candidate.unlessManual && node.manual or false == true;
    in
    candidate.isGuess || isSelected && !isWithheld && node.deploy.remoteEval or false != true;

  # Each node of another tool has a contract of its own, or the first system would wait for the settings of all.
  contractOf =
    system:
    let
      name = head (builtins.split "/" system);
    in
    if reader == null then own else contract { nodes.${name} = builtins.intersectAttrs { toplevel = null; profiles = null; } nodes.${name}; };
in
rec {
  inherit share;
  inherit (own) withNodes;
  only = names: reading names [ ];

  # The contract. Of another tool's nodes it reads those whose names match one of the patterns; null matches all.
  # Where that is slow, it leaves them to other processes, which each ask for a `share` or begin a `headStart`.
  answer = answerReading 0;
  # The same, but it reads a single node itself, which is faster if nobody needs its system.
  answerAtOnce = answerReading 1;

  # Evaluates the named systems in their order, and traces a line for each: the mark, its index, and
  # the system as JSON, or null if it throws. tryEval catches throw and assert, but not abort and
  # type errors. A single system is not caught, so that its error is Nix's own.
  announce =
    mark: names:
    builtins.foldl' (
      i: name:
      let
        system = (contractOf name).written name;
        attempt = builtins.tryEval system;
        answer =
          if length names == 1 then
            system
          else if attempt.success then
            attempt.value
          else
            null;
      in
      builtins.trace "${mark} ${toString i} ${toJSON answer}" (i + 1)
    ) 0 names;

  # Evaluates nodes once for both their settings and their systems. It first traces a preface with the `share` of the
  # candidates, if that is slow, and with the names of the systems that it will `announce` next.
  headStart =
    mark: candidates:
    let
      names = map (candidate: candidate.name) candidates;
      systems = map (candidate: candidate.name) (filter isExpected candidates);
      settings = if isSlow && all (name: theirs ? ${name}) names then share names else null;
      text = toJSON settings;
      # Unlike the output of `nix eval`, a trace doesn't put a flake's files in the store. And long lines are cut.
      isTraceable = !any (path: match ".*-source" path != null) (attrNames (getContext text)) && stringLength text < 500000;
      preface = { inherit systems; settings = if isTraceable && own.writeText text then settings else null; };
    in
    builtins.trace "${mark} preface ${toJSON preface}" (announce mark systems);
}
