# Makes a node map of what export.nix has written, after a trip through JSON. It runs on the deployer of a test, so it stands alone.
exported:
let
  inherit (builtins)
    appendContext
    filter
    head
    isAttrs
    isList
    isString
    listToAttrs
    mapAttrs
    removeAttrs
    split
    storeDir
    ;

  # deploy-ssh copies the store paths in the context of a step's strings, and JSON has lost that context.
  withContext =
    value:
    if isString value then
      appendContext value (listToAttrs (map (path: { name = path; value.path = true; }) (storePathsIn value)))
    else if isList value then
      map withContext value
    else if isAttrs value then
      mapAttrs (_: withContext) value
    else
      value;
  storePathsIn = text: map head (filter isList (split "(${storeDir}/[0-9a-z]{32}-[-+._?=0-9A-Za-z]+)" text));

  # A module as module.nix returns it. Its steps, facts and secrets have been made for this node already.
  asModule = module: {
    _type = "deploy-ssh module with its configuration";
    inherit (module) name version config fields;
    problems = [ ];
    on = _: _: removeAttrs module [ "name" "version" "config" "fields" "place" "shared" ] // { problems = [ ]; };
  };

  node = withContext exported.node;
  modules = node.modules or [ ];
in
{
  defaults = withContext exported.defaults // {
    modules = map asModule (filter (module: module.shared) modules);
  };
  nodes = [
    (
      node
      // {
        inherit (exported) toplevel;
        modules = map asModule (filter (module: !module.shared) modules);
      }
    )
  ];
}
