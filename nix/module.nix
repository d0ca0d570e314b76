# Modules: steps, facts and secrets behind a typed configuration. Builtins only.
#
# A module is a function of a configuration. Its result, a use, stands in the `modules` of a node or
# of `defaults`. contract.nix then asks it for its parts on each node.
let
  inherit (builtins)
    attrNames
    concatMap
    concatStringsSep
    elem
    filter
    functionArgs
    hasAttr
    head
    intersectAttrs
    isAttrs
    isFunction
    isList
    isString
    mapAttrs
    match
    unsafeGetAttrPos
    ;
  check = import ./check.nix;
  nearest = import ./nearest.nix;
  schemas = import ./schemas.nix;
  validate = import ./validate.nix;
  inherit (check.contract null) kind relative;

  # What a module has, and what its `make` returns, in the words of an error.
  arguments = {
    name = "a string such as \"postgres\"";
    version = "a string such as \"1.0\"";
    config = "the fields of the configuration, each a JSON Schema: { major = { type = \"integer\"; default = 17; }; }";
    make = "a function { config, node }: { secrets = { }; facts = { }; before = [ ]; after = [ ]; }";
  };
  parts = {
    secrets = isAttrs;
    facts = isAttrs;
    before = isList;
    after = isList;
  };
  form = "{ secrets = { }; facts = { }; before = [ ]; after = [ ]; }, of which it may leave out any";

  # What is wrong with a module itself.
  mistakes =
    module:
    let
      has = name: module.${name} or null != null;
      wrong = path: text: [ { inherit path text; } ];
      missing = name: if has name then [ ] else wrong name "it is missing; expected ${arguments.${name}}";
      found = name: wrong name "got ${schemas.shown module.${name}}, but expected ${arguments.${name}}";
      wants = functionArgs module.make;
      foreign = filter (name: !(elem name [ "config" "name" "node" ]) && !wants.${name}) (attrNames wants);
    in
    if !isAttrs module || (module.type or null) == "derivation" then
      wrong "" "got ${kind module}, but expected { name, config, make }"
    else
      map (name: {
        path = name;
        text = "unknown${nearest.hint name (attrNames arguments)} (known: ${concatStringsSep ", " (attrNames arguments)})";
      }) (filter (name: !(hasAttr name arguments)) (attrNames module))
      ++ concatMap missing [ "name" "config" "make" ]
      ++ (if !has "name" || isString module.name && check.matches "name" module.name then [ ] else found "name")
      ++ (if !has "version" || isString module.version then [ ] else found "version")
      ++ (
        if !has "make" || isFunction module.make && foreign == [ ] then
          [ ]
        else if isFunction module.make then
          wrong "make" "it takes ${concatStringsSep ", " foreign}; expected ${arguments.make}"
        else
          found "make"
      )
      ++ (
        if !has "config" then
          [ ]
        else if !isAttrs module.config || module.config ? _type then
          found "config"
        else if isString (module.config.type or null) && isAttrs (module.config.properties or null) then
          wrong "config" "got a whole JSON Schema; write only the fields that it has in `properties`, as in config = { major = { type = \"integer\"; }; }"
        else
          concatMap (name: schemas.wrong "config.${name}" module.config.${name}) (attrNames module.config)
      );

  # Where a module is written, from the first of its parts that has a place in a file.
  placeOf =
    module:
    let
      places = filter (place: place != null && match "/.*" place.file != null) (
        map (name: unsafeGetAttrPos name module) (if isAttrs module then attrNames module else [ ])
      );
      place = head places;
    in
    if places == [ ] then "" else " (${relative place.file}:${toString place.line})";
in
module:
let
  name = if isAttrs module && isString (module.name or null) then module.name else "without a name";
  place = placeOf module;
  own = mistakes module;
  schema = {
    type = "object";
    additionalProperties = false;
    properties = mapAttrs (_: schemas.complete) module.config;
    required = filter (field: !(module.config.${field} ? default)) (attrNames module.config);
  };
in
{
  _type = "deploy-ssh module";
  inherit name;
  __functor =
    _: configuration:
    let
      config = schemas.fill { properties = module.config; } configuration;
      view = schemas.view schema config;
      problems =
        if own != [ ] then
          map (p: {
            own = true;
            path = "module ${name}${place}";
            text = "${if p.path == "" then "" else "${p.path}: "}${p.text}";
          }) own
        else if !isAttrs configuration || (configuration.type or null) == "derivation" then
          [
            {
              path = "";
              text = "got ${kind configuration}, but expected the module's configuration, an attribute set";
            }
          ]
        else
          validate.schema schema view;
    in
    {
      _type = "deploy-ssh module with its configuration";
      inherit name problems;
      # For the contract.
      version = module.version or null;
      config = view;
      fields = schema.properties;
      # The module's steps, facts and secrets on a node, or problems. Whoever uses a module twice gives
      # one use another name.
      on =
        name: node:
        let
          context = {
            config = schemas.guard "config" schema config;
            inherit name node;
          };
          wants = functionArgs module.make;
          made = module.make (if wants == { } then context else intersectAttrs wants context);
          returned = if isAttrs made then removeAttrs made (filter (part: made.${part} == null) (attrNames made)) else made;
          returning = text: [
            {
              path = "";
              text = "its `make`${place} returned ${text}";
            }
          ];
          wrong = found: returning "${found}; expected ${form}";
        in
        if !isAttrs returned || returned ? _type || (returned.type or null) == "derivation" then
          { problems = wrong (kind returned); }
        else
          {
            problems = concatMap (
              part:
              if !(hasAttr part parts) then
                returning "`${part}`; expected ${form}${nearest.hint part (attrNames parts)}"
              else if !parts.${part} returned.${part} then
                wrong "${kind returned.${part}} as `${part}`"
              else
                [ ]
            ) (attrNames returned);
          }
          // removeAttrs returned (filter (part: !(hasAttr part parts && parts.${part} returned.${part})) (attrNames returned));
    };
}
