# Stands in front of contract.nix and lets it read the maps of other tools, too. Like contract.nix it is a text for
# `nix eval --apply`, so it imports nothing.
#
# A reader turns another tool's map into
# - `names`, those of its nodes,
# - `node NAME`: { system, settings, ours }, perhaps without a system. `settings` are the tool's own, as plain data, which package othertools
#   translates. `ours` is a list of sets with fields of our nodes, the shared ones first. `fields` are those that selection needs.
# - `shared`: the tool's settings of the whole map.
{
  # contract.nix, applied to its request, and the `$defs` of schema.json.
  contract,
  definitions,
  # The functions of the other files in this folder.
  deployRs,
  colmena,
  hive,
}:
# Whether the reference says that the value is a hive of colmena. One with nothing but nodes has no telling shape.
isHive: value:
let
  inherit (builtins)
    all
    any
    attrNames
    attrValues
    concatLists
    elem
    filter
    head
    isAttrs
    isList
    isString
    length
    listToAttrs
    map
    match
    storeDir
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
    else if value ? __schema then
      colmena value
    else if isHive && !couldBeOurs || value ? meta.nixpkgs || value ? network.nixpkgs then
      colmena (hive value)
    else if isAttrs (value.nodes or null) && any (node: node ? hostname && node ? profiles && !(node ? toplevel)) (attrValues value.nodes) then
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
      && members value != [ ]
      && !has definitions.contract value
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
    (if node ? system then { toplevel = node.system; } else { }) // merge ([ node.fields ] ++ node.ours)
  );
in
{
  # The contract. Another tool's settings can cost a run of the module system for each node, so only those are read whose
  # names match one of the patterns; null matches all. A node that needs other nodes has all of them read.
  answer =
    patterns:
    let
      own = (contract value).answer;
      named = filter (name: patterns == null || any (pattern: match pattern name != null) patterns) reader.names;
      read = if any (name: nodes.${name} ? dependsOn || nodes.${name} ? deploy.buildHost) named then reader.names else named;
    in
    if reader == null then
      own // (if own.problems != [ ] && unrelated then { theirs.unrelated = if isDerivation value then "package" else "data"; } else { })
    else
      (contract { nodes = byName reader.names (_: { toplevel = null; }) // byName read (name: nodes.${name}); }).answer
      // {
        theirs = {
          inherit (reader) tool shared;
          nodes = byName read (name: theirs.${name}.settings);
        };
      };

  announce =
    mark: names:
    let
      asked = byName (map (name: head (builtins.split "/" name)) names) (name: builtins.intersectAttrs { toplevel = null; profiles = null; } nodes.${name});
    in
    (contract (if reader == null then value else { nodes = asked; })).announce mark names;
}
