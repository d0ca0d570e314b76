# The modules that a node map uses; lib.mkModule (module.nix) makes them. contract.nix gets this as a text,
# so it stands alone, too.
{
  defaults,
  definitions,
  fields,
  hasCombined,
  isConfiguration,
  kind,
  problem,
  systems,
}:
let
  inherit (builtins)
    attrValues
    concatMap
    elemAt
    filter
    genList
    groupBy
    head
    isAttrs
    isList
    length
    tail
    ;

  # The modules in a list at a place of the map, each with its configuration, and what is wrong there.
  modulesIn =
    path: v:
    let
      example = "as in [ (postgres { major = 17; }) ]";
      items = genList (
        i:
        let
          item = elemAt v i;
        in
        if isAttrs item && item._type or null == "deploy-ssh module with its configuration" then
          {
            module = item;
            path = "${path}.${toString item.name}";
          }
        else
          problem "${path}[${toString i}]" (
            if isAttrs item && item._type or null == "deploy-ssh module" then
              "the module ${item.name} has no configuration; write (${item.name} { })"
            else
              "got ${kind item}, but expected a module with its configuration, ${example}. `lib.mkModule` makes such modules; those of NixOS belong in the node's system"
          )
      ) (length v);
      modules = filter (item: item ? module) items;
      again = concatMap (same: tail same) (attrValues (groupBy (item: toString item.module.name) modules));
    in
    if v == null then
      modulesIn path [ ]
    else if !isList v then
      {
        modules = [ ];
        problems = [ (problem path "got ${kind v}, but expected a list of modules with their configurations, ${example}") ];
      }
    else
      {
        inherit modules;
        problems =
          filter (item: !(item ? module)) items
          ++ map (
            item:
            problem item.path "the module is used twice; merge the two configurations, or rename one: (${item.module.name} { … }) // { name = \"…\"; }"
          ) again
          ++ concatMap (item: map (at item.path) item.module.problems) modules;
      };
  # A problem within a module. Those of the module itself have their own place.
  at = path: p: problem (if p.own or false then p.path else path + (if p.path == "" then "" else ".") + p.path) p.text;

  shared = modulesIn "defaults.modules" (defaults.modules or null);
  named = list: name: filter (item: item.module.name == name) list;

  # A module as the contract has it, with its parts on a node, or problems.
  partOf =
    entry: isShared: item:
    let
      parts = item.module.on item.module.name (contextOf entry);
    in
    if item.module.problems != [ ] then
      { problems = [ ]; }
    else
      {
        problems = map (at item.path) parts.problems;
        value =
          fields definitions.module (removeAttrs parts [ "problems" ])
          // {
            shared = isShared;
            place = item.path;
            inherit (item.module) name version config fields;
          };
      };

  # The parts of USER@HOST or ssh://USER@HOST:PORT. The schema reports a value that is no text.
  destinationOf =
    text:
    let
      url = builtins.match "ssh://((.*)@)?([[][^@/]*[]]|[^@/:]*)(:[0-9]+)?/?" text;
      plain = builtins.match "((.*)@)?([^@]*)" text;
      parts = if url != null then url else plain;
      user = builtins.elemAt parts 1;
    in
    if !builtins.isString text then
      { host = text; user = null; }
    else
      {
        host = builtins.elemAt parts 2;
        user = if url != null && user != null then builtins.replaceStrings [ "%40" "%5C" "%20" "+" ] [ "@" "\\" " " " " ] user else user;
      };

  # What a module may know of its node. Only `system` and `toplevel` force a NixOS system.
  contextOf =
    entry:
    let
      node = if isConfiguration entry.node then { } else entry.node;
      sshOf = v: if isAttrs (v.ssh or null) then v.ssh else { };
      first = texts: head (filter (text: text != null && text != "") texts);
      toplevel = if isConfiguration entry.node then entry.node else node.toplevel or null;
      needsToplevel = throw "${entry.path}: a module uses this node's system, so the map must name it: toplevel = self.nixosConfigurations.${entry.name}; for another tool's node, put the module in its attribute deploy-ssh";
      destination = destinationOf (first [ ((sshOf node).host or null) (node.host or null) entry.name ]);
    in
    {
      inherit (entry) name;
      toplevel = if node ? toplevel || node ? profiles || hasCombined || isConfiguration entry.node then toplevel else needsToplevel;
      inherit (destination) host;
      user = first [ ((sshOf node).user or null) destination.user ((sshOf defaults).user or null) "root" ];
      tags = if (node.tags or null) == null then [ ] else node.tags;
      system = toplevel.pkgs.stdenv.hostPlatform.system or systems.${entry.name}.system or needsToplevel;
    };
in
{
  inherit shared;

  # The modules of a node, as the contract has them, and what is wrong with them. Its own one takes the place of a shared
  # one with the same name.
  of =
    entry:
    let
      own = modulesIn "${entry.path}.modules" (if isConfiguration entry.node then null else entry.node.modules or null);
      all =
        map (item: partOf entry true (head (named own.modules item.module.name ++ [ item ]))) shared.modules
        ++ map (partOf entry false) (filter (item: named shared.modules item.module.name == [ ]) own.modules);
    in
    {
      used = concatMap (part: if part ? value then [ part.value ] else [ ]) all;
      problems = own.problems ++ concatMap (part: part.problems) all;
    };
}
