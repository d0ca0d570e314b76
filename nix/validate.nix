# Checks values against schemas in Nix, so that an evaluation refuses what the program would refuse:
# node maps against schema.json, and configurations of modules against their own schemas. It uses
# builtins only. A test compares it with a real validator.
let
  inherit (builtins)
    all
    attrNames
    concatLists
    concatMap
    concatStringsSep
    elem
    elemAt
    filter
    floor
    foldl'
    genList
    hasAttr
    head
    isAttrs
    isFloat
    isInt
    isList
    isString
    length
    match
    replaceStrings
    stringLength
    tail
    toJSON
    typeOf
    ;
  check = import ./check.nix;
  nearest = import ./nearest.nix;
  inherit (check) definitions;

  # JSON Schema's name of a value's type.
  typeName = v: {
    bool = "boolean";
    float = if v == floor v then "integer" else "number";
    int = "integer";
    list = "array";
    null = "null";
    set = "object";
    string = "string";
  }.${typeOf v};

  # What is within values of which a schema only has the type. It may have notes, which are no JSON.
  anything.type = [ "array" "boolean" "null" "number" "object" "string" ];

  list = v: if isList v then v else [ v ];
  admits = schema: type: !(schema ? type) || elem type (list schema.type) || type == "integer" && elem "number" (list schema.type);

  # A definition and its name, or what stands in its place.
  resolve =
    schema:
    let
      rule = replaceStrings [ "#/$defs/" ] [ "" ] (schema."$ref" or "");
    in
    if hasAttr rule definitions && attrNames schema == [ "$ref" ] then
      {
        inherit rule;
        schema = definitions.${rule};
      }
    else
      {
        rule = "";
        inherit schema;
      };

  # -- words -------------------------------------------------------------------

  quoted = names: concatStringsSep ", " (map (name: "`${name}`") names);

  # What was found, in words. contract.nix has replaced what JSON can't express by a note. A text in
  # the place of a secret may be the secret itself.
  shown =
    rule: v:
    if isAttrs v then
      v."$nix" or "an attribute set"
    else if isList v then
      "a list"
    else if isString v then
      if elem rule [ "password" "secret" "source" ] then "a string, which anyone could read in the Nix store" else check.shown v
    else
      toJSON v;

  # What a schema wants. The descriptions in schema.json say that; those of other schemas say what a value is for.
  wanted =
    rule: schema:
    let
      number = schema ? minimum || schema ? maximum;
      sizes = least: most: unit: (if schema ? ${least} then [ " of at least ${toJSON schema.${least}}${unit}" ] else [ ])
        ++ (if schema ? ${most} then [ " of at most ${toJSON schema.${most}}${unit}" ] else [ ]);
      forms = schema.anyOf or schema.oneOf or [ ];
      referred = resolve { "$ref" = schema."$ref" or ""; };
    in
    if schema == anything then
      definitions.value.description
    else if rule != "" && schema ? description then
      schema.description
    else if schema ? const then
      toJSON schema.const
    else if schema ? enum then
      "one of ${concatStringsSep ", " (map toJSON schema.enum)}"
    else if forms != [ ] then
      concatStringsSep ", or " (map (form: let whole = resolve form; in wanted whole.rule whole.schema) forms)
    else if referred.rule != "" && referred.rule != "text" then
      wanted referred.rule referred.schema
    else
      concatStringsSep " or " (
        map (type: {
          array = "a list";
          boolean = "true or false";
          integer = "a whole number";
          null = "null";
          number = "a number";
          object = "an attribute set";
          string = "a string";
        }.${type}) (filter (type: type != "null" || list schema.type == [ "null" ]) (list (schema.type or "object")))
      )
      + concatStringsSep " and" (
        sizes "minimum" "maximum" ""
        ++ sizes "minLength" "maxLength" " characters"
        ++ sizes "minItems" "maxItems" " items"
        ++ sizes "minProperties" "maxProperties" " fields"
        ++ (if schema ? pattern then [ " that matches ${schema.pattern}" ] else [ ])
        ++ (if schema.uniqueItems or false then [ " without repetition" ] else [ ])
      );

  # -- keywords ------------------------------------------------------------------

  isNumber = v: isInt v || isFloat v;
  isPlain = text: match "[ -~]*" text != null;

  # Whether a value has what a keyword wants, for keywords that don't look into a value. JSON Schema
  # counts characters and Nix counts bytes, so the program alone judges the length of other texts.
  keywords = {
    const = v: wanted: v == wanted;
    enum = v: wanted: elem v wanted;
    minimum = v: least: !isNumber v || v >= least;
    maximum = v: most: !isNumber v || v <= most;
    minLength = v: least: !isString v || !isPlain v || stringLength v >= least;
    maxLength = v: most: !isString v || !isPlain v || stringLength v <= most;
    # In JSON Schema, a pattern may match a part of the text.
    pattern = v: pattern: !isString v || match pattern v != null || match ".*(${pattern}).*" v != null;
    minItems = v: least: !isList v || length v >= least;
    maxItems = v: most: !isList v || length v <= most;
    uniqueItems = v: unique: !unique || !isList v || isUnique v;
    minProperties = v: least: !isAttrs v || length (attrNames v) >= least;
    maxProperties = v: most: !isAttrs v || length (attrNames v) <= most;
  };
  isUnique = v: v == [ ] || !(elem (head v) (tail v)) && isUnique (tail v);

  below = path: name: "${path}${if path == "" then "" else "."}${if match "[a-zA-Z0-9_$-]+" name != null then name else toJSON name}";

  # The problems of a value at a place, under a schema that may be a reference.
  judge =
    schema:
    let
      whole = resolve schema;
    in
    problems whole.rule whole.schema;

  # The same under a whole schema; rule is the name of the definition that the schema came from.
  problems =
    rule: schema: path: value:
    let
      type = typeName value;
      found = text: [ { inherit path text; } ];
      wrong = found "got ${shown rule value}, but expected ${wanted rule schema}";
      under = form: judge form path value;
      # Of several forms, the ones that the value has or seems to have.
      fitting = filter (form: admits (resolve form).schema type);
      held = filter (form: under form == [ ]);
      # The rule `text` refuses the character NUL, which no string of Nix holds.
      referred = resolve { "$ref" = schema."$ref" or ""; };
      referral = if referred.rule == "" || referred.rule == "text" then [ ] else problems referred.rule referred.schema path value;
    in
    # A note stands for what JSON can't express.
    if type == "object" && value ? "$nix" || !admits schema type then
      wrong
    else if !all (name: !(schema ? ${name}) || keywords.${name} value schema.${name}) (attrNames keywords) then
      wrong
    else if rule == "option" && check.refused value != null then
      found "got ${shown rule value}; ${check.refused value}"
    else
      referral
      ++ concatMap under (schema.allOf or [ ])
      ++ (
        if !(schema ? anyOf) || held schema.anyOf != [ ] then
          [ ]
        else if fitting schema.anyOf == [ ] then
          wrong
        else
          under (head (fitting schema.anyOf))
      )
      ++ (
        if !(schema ? oneOf) || length (held schema.oneOf) == 1 then
          [ ]
        else if type == "object" && schema ? description then
          found "got ${if value == { } then "nothing" else quoted (attrNames value)}, but expected ${schema.description}"
        else if length (held schema.oneOf) > 1 || fitting schema.oneOf == [ ] then
          wrong
        else
          under (head (fitting schema.oneOf))
      )
      ++ (if type == "array" then concatLists (genList (inList schema path value) (length value)) else [ ])
      ++ (if type == "object" then inSet schema path value else [ ]);

  inList =
    schema: path: value: i:
    if schema ? items || schema ? type then
      judge (schema.items or anything) "${path}[${toString i}]" (elemAt value i)
    else
      [ ];

  inSet =
    schema: path: value:
    let
      known = schema.properties or { };
      member = schema: name: judge schema (below path name) value.${name};
    in
    concatMap (
      name: if hasAttr name value then [ ] else [ { inherit path; text = "the field `${name}` is missing"; } ]
    ) (schema.required or [ ])
    ++ (
      if schema ? propertyNames then
        concatMap (name: judge schema.propertyNames (below path name) name) (attrNames value)
      else
        [ ]
    )
    ++ concatMap (
      name:
      if hasAttr name known then
        member known.${name} name
      else if schema.additionalProperties or true == true then
        if schema ? type then member anything name else [ ]
      else if schema.additionalProperties == false then
        [
          {
            path = below path name;
            text =
              let
                names = filter (name: !(known.${name}.readOnly or false)) (attrNames known);
              in
              "unknown field${nearest.hint name names} (known: ${concatStringsSep ", " names})";
          }
        ]
      else
        member schema.additionalProperties name
    ) (attrNames value);
in
{
  # The problems of a contract, its own and those that the schema finds, as { path, text }.
  contract =
    contract:
    contract.problems
    ++ problems "contract" definitions.contract "" (contract // { nodes = [ ]; problems = [ ]; })
    ++ concatMap (node: problems "node" definitions.node (below "nodes" node.name) (node // { modules = [ ]; })) contract.nodes
    # A module of all nodes has the same mistakes on each.
    ++ foldl' (all: p: if elem p all then all else all ++ [ p ]) [ ] (
      concatMap (node: concatMap (module: problems "module" definitions.module module.place module) (node.modules or [ ])) contract.nodes
    );

  # The problems of a value under a definition of schema.json, or under any other schema.
  under = rule: problems rule definitions.${rule} "";
  schema = schema: judge schema "";
}
