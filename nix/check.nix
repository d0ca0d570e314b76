# What the patterns of schema.json say about texts. Builtins only.
let
  inherit (builtins)
    elemAt
    fromJSON
    match
    readFile
    replaceStrings
    stringLength
    substring
    toJSON
    ;

  definitions = (fromJSON (readFile ./schema.json))."$defs";

  upper = [ "A" "B" "C" "D" "E" "F" "G" "H" "I" "J" "K" "L" "M" "N" "O" "P" "Q" "R" "S" "T" "U" "V" "W" "X" "Y" "Z" ];
  lower = [ "a" "b" "c" "d" "e" "f" "g" "h" "i" "j" "k" "l" "m" "n" "o" "p" "q" "r" "s" "t" "u" "v" "w" "x" "y" "z" ];
  keyword = item: elemAt (match "([A-Za-z0-9]*).*" item) 0;

  # A wrong text for an error message. It cuts long texts and never shows a private key.
  shown =
    text:
    if match ".*(PRIVATE KEY|PuTTY-User-Key-File|AGE-SECRET-KEY|b3BlbnNzaC1rZXktdjE).*" text != null then
      "a private key"
    else if stringLength text > 80 then
      toJSON (substring 0 80 text) + "…"
    else
      toJSON text;

  # A description as a sentence.
  sentence = text: replaceStrings lower upper (substring 0 1 text) + substring 1 (-1) text + ".";

  matches = rule: text: match definitions.${rule}.pattern text != null;
in
{
  inherit definitions matches sentence shown;

  # The contract of a node map.
  contract = import ./contract.nix {
    inherit definitions;
    uses = import ./uses.nix;
    profilesWith = import ./profiles.nix;
  };
  lower = replaceStrings upper lower;

  # Why an option of a valid form can't be set; null if it can. This is the `not` of the schema,
  # with the reason.
  refused =
    item:
    if match (definitions.option.not.pattern + ".*") item == null then
      null
    else
      definitions.option."x-refused".${replaceStrings upper lower (keyword item)};

  # The whole rule as one pattern, for input forms. They use ECMA-262, which has `(?!…)`. Nix
  # doesn't have it, so the schema keeps the refused keywords in a second pattern.
  pattern =
    rule:
    let
      definition = definitions.${rule};
      unanchored = pattern: substring 1 (stringLength pattern) pattern;
    in
    if definition ? not then
      "^(?!${unanchored definition.not.pattern})${unanchored definition.pattern}"
    else
      definition.pattern;

  # Whether a flake has a map for colmena, deploy-rs or clan.
  hasOtherMap = flake: flake ? colmenaHive || flake ? colmena || flake ? deploy.nodes || flake ? clanInternals;

  # Whether a rule of the schema accepts a text.
  admits =
    rule: text:
    matches rule text && (!(definitions.${rule} ? not) || match (definitions.${rule}.not.pattern + ".*") text == null);
}
