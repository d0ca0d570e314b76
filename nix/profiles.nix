# The profiles of a node, beside its NixOS system or instead of one. contract.nix gets this as a text, so it stands alone, too.
#
# The map has only their names and order. What a profile is comes with the systems, because the first look at a
# home-manager configuration evaluates all of its assertions.
{
  definitions,
  fields,
  isConfiguration,
  isDerivation,
  kind,
  needsOf,
  problem,
  readPackage,
  writeText,
}:
let
  inherit (builtins)
    all
    attrNames
    attrValues
    concatMap
    elem
    filter
    getContext
    head
    isAttrs
    isList
    isString
    length
    match
    toJSON
    unsafeDiscardStringContext
    ;

  isName = name: match "[A-Za-z0-9][A-Za-z0-9_.-]{0,62}" name != null;
  isHome = v: isAttrs v && v ? activationPackage;

  # By its name, which also a package and a store path have.
  kindOf =
    v:
    let
      name =
        if isDerivation v then
          v.name or ""
        else if isConfiguration v then
          v.config.system.build.toplevel.name or ""
        else if isString v then
          v
        else
          "";
      is = pattern: match "(/.*/[0-9a-z]{32}-)?${pattern}" (unsafeDiscardStringContext name) != null;
    in
    if isHome v then
      "home-manager"
    else if isConfiguration v && v.class or null == "darwin" then
      "darwin"
    else if isConfiguration v && v.class or null == "nixos" then
      "nixos"
    else if is "home-manager-generation" then
      "home-manager"
    else if is "darwin-system-.*" then
      "darwin"
    else if isConfiguration v || is "nixos-system-.*" then
      "nixos"
    else
      "custom";

  # A profile as the program reads it, with or without its package.
  read =
    path: withPackage: v:
    let
      isLong = isAttrs v && !isDerivation v && !isHome v && !isConfiguration v;
      long = if isLong then v else { package = v; };
      inherit (long) package;
      given = fields definitions.profile (removeAttrs long [ "package" ]);
      what = given.kind or (kindOf package);
      owner =
        if what == "darwin" then
          { user = "root"; }
        else if isHome package then
          { user = package.config.home.username; }
        else
          { };
      generation =
        if isHome package then
          package.activationPackage
        else if isConfiguration package then
          package.config.system.build.toplevel
        else
          package;
      found = readPackage generation;
      script = if isString (given.activate or null) then given.activate else "";
      wrong = text: { problem = problem (if isLong && v ? package then "${path}.package" else path) text; };
      wanted = "expected a home-manager or nix-darwin configuration, a package, a store path, or { package = …; activate = \"…\"; }";
    in
    if v ? "$refused" then # by a reader of another tool's map
      { refused = v."$refused"; }
    else if !(long ? package) then
      wrong "got an attribute set without `package`, but ${wanted}"
    else if !(given ? kind) && what == "nixos" then
      wrong "got a NixOS system, which can't be deployed as a profile; use it as the node's `toplevel`"
    else if withPackage && found == null then
      wrong "got ${if isString generation then "the string ${toJSON (unsafeDiscardStringContext generation)}" else kind generation}, but ${wanted}"
    else
      (if withPackage then found // { output = head ((head (attrValues (getContext "${generation}") ++ [ { } ])).outputs or [ "" ]); } else { })
      // {
        profile = (if given.user or "" == "" then given // owner else given) // { kind = what; package = ""; };
        needs = needsOf script;
        written = writeText script && (!withPackage || found.written);
      };
in
{
  inherit kindOf read;

  # The names of a node's profiles, its order with `system` in it, and what is wrong with them.
  of =
    entry: hasToplevel:
    let
      inherit (entry) path node;
      set = if node.profiles or null == null then { } else node.profiles;
      isSet = isAttrs set && !isDerivation set && !isHome set && !isConfiguration set;
      names = if isSet then attrNames set else [ ];
      parts = (if hasToplevel || elem "system" names then [ "system" ] else [ ]) ++ filter (name: name != "system") names;
      written = if node.profilesOrder or null == null then [ ] else node.profilesOrder;
      isOrder = isList written && all isString written;
      given = if isOrder then written else [ ];
      rest = filter (name: !elem name given) parts;
      when = condition: field: text: if condition then [ (problem "${path}.${field}" text) ] else [ ];
    in
    {
      inherit names given;
      order = filter isName (filter (name: name == "system") rest ++ filter (name: elem name parts) given ++ filter (name: name != "system") rest);
      problems =
        when (!isSet) "profiles" "got ${kind set}, but expected profiles by name, as in profiles.home = self.homeConfigurations.NAME"
        ++ when (hasToplevel && elem "system" names) "profiles.system" "`system` is the name of the node's `toplevel`; choose another name, or remove one of them"
        ++ concatMap (
          name:
          when (!isName name) "profiles.${toJSON name}" "expected a name of letters, digits, `_`, `-` and dots, such as `home`"
        ) names
        ++ when (!isOrder) "profilesOrder" "got ${if isList written then "a list with items that aren't strings" else kind written}, but expected a list of names of profiles"
        ++ map (name: problem "${path}.profilesOrder" "there is no profile ${toJSON name}" // { unlessTheirs = entry.name; }) (filter (name: !elem name parts) given)
        ++ when (!all (name: length (filter (other: other == name) given) == 1) given) "profilesOrder" "a profile is named twice";
    };
}
