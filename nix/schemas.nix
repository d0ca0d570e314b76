# The JSON Schemas that people write for the configurations of modules: what is wrong with them, and
# what they make of a value. Builtins only.
let
  inherit (builtins)
    all
    any
    attrNames
    concatLists
    concatMap
    concatStringsSep
    elem
    elemAt
    filter
    genList
    hasAttr
    head
    isAttrs
    isBool
    isInt
    isFloat
    isList
    isString
    length
    mapAttrs
    match
    replaceStrings
    typeOf
    ;
  check = import ./check.nix;
  inherit (check) definitions;
  nearest = import ./nearest.nix;
  validate = import ./validate.nix;
  contract = check.contract null;

  types = [ "array" "boolean" "integer" "null" "number" "object" "string" ];
  isNumber = v: isInt v || isFloat v;
  isType = v: elem v types || isList v && v != [ ] && all (type: elem type types) v;

  # The keywords that validate.nix knows, each with what it takes. A backslash in a pattern means
  # something else in Nix than in other places.
  keywords = {
    "$ref" = takes "the name of a definition, as in \"#/$defs/source\"" (
      v: isString v && hasAttr (replaceStrings [ "#/$defs/" ] [ "" ] v) definitions
    );
    type = takes "one of ${concatStringsSep ", " types}, or a list of them" isType;
    enum = takes "a list of values" isList;
    const = anything;
    minimum = takes "a number" isNumber;
    maximum = takes "a number" isNumber;
    minLength = count;
    maxLength = count;
    minItems = count;
    maxItems = count;
    minProperties = count;
    maxProperties = count;
    uniqueItems = takes "true or false" isBool;
    pattern = takes "a regular expression without a backslash: [.] for a dot, [0-9] for a digit" (
      v: isString v && match ".*(\\\\|[(][?]).*" v == null
    );
    required = takes "a list of names" (v: isList v && all isString v);
    properties = takes "schemas by name" isAttrs // {
      below = at: v: concatMap (name: wrong "${at}.${name}" v.${name}) (attrNames v);
    };
    propertyNames = schema;
    items = schema;
    additionalProperties = takes "true, false or a schema" (v: isBool v || isAttrs v) // {
      below = at: v: if isBool v then [ ] else wrong at v;
    };
    anyOf = schemas;
    oneOf = schemas;
    allOf = schemas;
    default = anything;
    title = anything;
    description = anything;
    examples = anything;
    deprecated = anything;
  };
  takes = text: admits: {
    inherit text admits;
    # The problems of schemas within the value.
    below = _: _: [ ];
  };
  anything = takes "any value" (_: true);
  count = takes "a whole number" (v: isInt v && v >= 0);
  schema = takes "a schema" isAttrs // { below = wrong; };
  schemas = takes "a list of schemas" (v: isList v && v != [ ]) // {
    below = at: v: concatLists (genList (i: wrong "${at}[${toString i}]" (elemAt v i)) (length v));
  };

  # What is wrong with a schema itself, as { path, text }.
  wrong =
    path: v:
    let
      found = text: [ { inherit path text; } ];
      example = "a JSON Schema, such as { type = \"string\"; }";
      unknown = filter (name: !(hasAttr name keywords)) (attrNames v);
      problems = concatMap (
        name:
        let
          keyword = keywords.${name};
          at = "${path}.${name}";
        in
        if !keyword.admits v.${name} then
          [
            {
              path = at;
              text = "got ${shown v.${name}}, but expected ${keyword.text}";
            }
          ]
        else
          keyword.below at v.${name}
      ) (filter (name: hasAttr name keywords) (attrNames v));
    in
    if !isAttrs v || isDerivation v then
      found "got ${shown v}, but expected ${example}"
    else if v ? _type then
      found "got ${if v._type == "option-type" then "a type" else "an option"} of the module system, but expected ${example}"
    else if unknown != [ ] then
      map (name: {
        path = "${path}.${name}";
        text = "unknown keyword${nearest.hint name (attrNames keywords)} (known: ${concatStringsSep ", " (attrNames keywords)})";
      }) unknown
      ++ problems
    else if problems != [ ] || !(v ? default) then
      problems
    else
      map (p: {
        path = "${path}.default${if p.path == "" then "" else "."}${p.path}";
        text = "the default is wrong: ${p.text}";
      }) (validate.schema (complete v) (view (complete v) (fill v v.default)));

  shown = v: if isString v then check.shown v else contract.kind v;
  list = v: if isList v then v else [ v ];
  isDerivation = v: (v.type or null) == "derivation";

  properties = schema: schema.properties or { };
  more = schema: schema.additionalProperties or true;
  # The schema of a field.
  fieldOf = schema: name: (properties schema).${name} or (if isAttrs (more schema) then more schema else { });
  isObject = schema: schema ? properties || isAttrs (more schema) || elem "object" (list (schema.type or [ ]));

  # A schema as the program gets it. A default of null makes null a value.
  complete =
    v:
    let
      within = mapAttrs (
        name: value:
        if elem name [ "items" "propertyNames" ] || name == "additionalProperties" && isAttrs value then
          complete value
        else if name == "properties" then
          mapAttrs (_: complete) value
        else if elem name [ "anyOf" "oneOf" "allOf" ] then
          map complete value
        else
          value
      ) (removeAttrs v [ "default" "examples" "deprecated" ]);
    in
    if v ? default && v.default == null && within != { } then { anyOf = [ within { type = "null"; } ]; } else within;

  # A value with the defaults of its fields, also of fields within fields.
  fill =
    schema: v:
    let
      defaults = mapAttrs (_: field: field.default) (
        removeAttrs (properties schema) (filter (name: !((properties schema).${name} ? default)) (attrNames (properties schema)))
      );
    in
    if isAttrs v && !isDerivation v then mapAttrs (name: fill (fieldOf schema name)) (defaults // v) else v;

  # A value at a path as a module gets it: a secret says what to write when it becomes a part of a text.
  guard =
    path: schema: v:
    let
      takesSecrets = any (form: (form."$ref" or "") == "#/$defs/source") ([ schema ] ++ schema.anyOf or [ ] ++ schema.oneOf or [ ]);
    in
    if isList v then
      map (guard path (schema.items or { })) v
    else if !isAttrs v || isDerivation v then
      v
    else if takesSecrets && contract.isSource v then
      v
      // {
        __toString =
          _: throw "the secret ${path} can't be interpolated into a string; write a list, as in text = [ \"password=\" ${path} ]";
      }
    else
      mapAttrs (name: guard "${path}.${name}" (fieldOf schema name)) v;

  # Whether a value within free data means a secret. Programs have settings named `file` and `command`.
  isSecret =
    v:
    isAttrs v
    && (
      attrNames v == [ "secret" ] && isString v.secret
      || attrNames v == [ "age" ] && (typeOf v.age == "path" || isString v.age && match ".*[.]age" v.age != null)
    );

  # A value as JSON, as the contract has it: secrets and packages by their files, and notes for what
  # JSON can't express.
  view =
    schema: v:
    let
      resolved = form: if form ? "$ref" then definitions.${replaceStrings [ "#/$defs/" ] [ "" ] form."$ref"} else form;
      fits =
        form:
        let
          whole = resolved form;
        in
        if typeOf v == "path" || isDerivation v then
          whole."x-store" or false
        else if isList v then
          whole ? items || elem "array" (list (whole.type or [ ]))
        else
          isObject whole && (more whole != false || all (name: hasAttr name (properties whole)) (attrNames v));
      # A set with a wrong name fits none, and is judged as the first form for sets.
      several = schema.anyOf or schema.oneOf or [ ];
      forms = filter fits several ++ filter (form: isAttrs v && !isDerivation v && isObject (resolved form)) several;
    in
    if schema ? "$ref" then
      contract.fields schema v
    else if schema == { } && isSecret v then
      { "$nix" = contract.kind v; }
    else if elem (typeOf v) [ "list" "path" "set" ] && forms != [ ] then
      view (head forms) v
    else if isAttrs v && !isDerivation v && (isObject schema || schema == { }) then
      mapAttrs (name: view (fieldOf schema name)) v
    else if isList v then
      map (view (schema.items or { })) v
    else
      contract.scalar v;
in
{
  inherit
    complete
    fill
    guard
    shown
    view
    wrong
    ;
}
