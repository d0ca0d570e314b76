# Returns the outputs of a flake as the deployer's Nix sees them, on any machine and in a pure evaluation.
#
# No flake reference can do that: `path:` drops `self.dirtyRev` and `self.submodules`, and the machine's own Nix would
# decide what the inputs look like. So the deployer describes the flake and its inputs (`graph` in sources.go), and this
# calls their `outputs` functions.
graph:
{
  # The indices of the sources that the store has, and whether this machine should download public ones.
  present,
  download,
  # Each use of a source is traced behind this mark, so that the deployer can send the one that has failed.
  mark,
  # The attribute paths to try, in order.
  attributes,
}:
let
  inherit (builtins) elem elemAt filter foldl' genList head length mapAttrs seq trace;

  obtain =
    index:
    let
      source = elemAt graph.sources index;
      downloaded = (builtins.fetchTree source.public).outPath;
    in
    if elem index present then
      # Nix doesn't read a path whose hash it is given and that the store has.
      builtins.path { inherit (source) path name; sha256 = source.narHash; }
    else if download && source ? public && downloaded == source.path then
      downloaded
    else
      abort "the store lacks ${source.path}";
  sources = genList (
    index:
    let
      path = obtain index;
    in
    trace "${mark} source ${toString index}" (seq path (trace "${mark} source done" path))
  ) (length graph.sources);

  since = version: builtins.compareVersions graph.nixVersion version >= 0;
  below = path: dir: if dir == "" then path else "${path}/${dir}";

  nodes = mapAttrs (
    _: node:
    let
      top = elemAt sources node.source;
      sourceInfo = node.info // { outPath = top + node.infoSuffix or ""; };
      outPath =
        if node ? suffix then
          top + node.suffix
        else if since "2.14" then
          below top node.dir
        else
          top;
      inputs = mapAttrs (_: key: nodes.${key}) node.inputs;
      folder = if node.relative then outPath else below top node.dir;
      outputs = (import "${folder}/flake.nix").outputs (inputs // { inherit self; });
      self = outputs // sourceInfo // { inherit inputs outPath outputs sourceInfo; } // (if since "2.12" then { _type = "flake"; } else { });
    in
    if node.flake then
      self
    else if since "2.28.4" then
      sourceInfo // { inherit outPath sourceInfo; }
    else
      sourceInfo
  ) graph.nodes;

  lookUp = foldl' (found: name: if found ? value.${name} then { value = found.value.${name}; } else { }) { value = nodes.${graph.root}.outputs; };
in
# This text is in a file in the store. With a store below another root, old Nix would put the real paths into systems.
if toString ./. != builtins.storeDir then
  abort "this machine's Nix reads its store at ${toString ./.}, so its systems could differ"
else if graph ? versionReader && builtins.nixVersion != graph.nixVersion then
  abort "${graph.versionReader} reads Nix's version, which is ${builtins.nixVersion} on the machine that evaluates and ${graph.nixVersion} on yours, so the system could differ; pass --remote-eval=false"
else
  (head (filter (found: found ? value) (map lookUp attributes))).value
