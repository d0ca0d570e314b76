# Finds the word that somebody probably meant to write, like internal/util/nearest. Builtins only.
let
  inherit (builtins)
    elemAt
    filter
    foldl'
    genList
    head
    length
    stringLength
    substring
    ;
  check = import ./check.nix;
  min = a: b: if a < b then a else b;
  max = a: b: if a > b then a else b;
  letters = word: let lower = check.lower word; in genList (i: substring i 1 lower) (stringLength lower);

  # How many letters must be added, left out, replaced or swapped with a neighbour to get from one word
  # to the other.
  distance =
    a: b:
    let
      at = list: i: if i < 0 then null else elemAt list i;
      # A row has the distances from a beginning of a to each beginning of b.
      row = i: if i == 0 then genList (j: j) (length b + 1) else next i (elemAt rows (i - 1));
      rows = genList row (length a + 1);
      next =
        i: above:
        foldl' (
          row: j:
          let
            same = at a (i - 1) == at b (j - 1);
            swapped = i > 1 && j > 1 && at a (i - 1) == at b (j - 2) && at a (i - 2) == at b (j - 1);
            least = min (min (at row (j - 1) + 1) (at above j + 1)) (at above (j - 1) + (if same then 0 else 1));
          in
          row ++ [ (if swapped then min least (at (elemAt rows (i - 2)) (j - 2) + 1) else least) ]
        ) [ i ] (genList (j: j + 1) (length b));
    in
    elemAt (elemAt rows (length a)) (length b);
in
{
  # The end of an error about an unknown word: `; did you mean "x"?`, or nothing.
  hint =
    word: known:
    let
      rated = map (candidate: { inherit candidate; distance = distance (letters word) (letters candidate); }) known;
      close = filter (it: it.distance <= max 1 (stringLength word / 3)) rated;
      best = foldl' (best: it: if it.distance < best.distance then it else best) (head close) close;
    in
    if close == [ ] then "" else "; did you mean \"${best.candidate}\"?";
}
