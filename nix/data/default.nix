# The modules that bring a service's data to its new place before the switch. README.md has their rules. Builtins only.
let
  inherit (builtins)
    attrValues
    concatStringsSep
    isList
    isString
    mapAttrs
    match
    readFile
    replaceStrings
    split
    stringLength
    substring
    ;
  mkModule = import ../module.nix;

  quoted = text: "'${replaceStrings [ "'" ] [ "'\\''" ] (toString text)}'";

  assignments = variables: toString (attrValues (mapAttrs (key: value: "${key}=${quoted value}") variables));
  definitions = name: files: ''
    module=${name} state=${stateOf name}
    ${concatStringsSep "\n" (map readFile files)}'';

  # A script that defines the functions of some files, and calls the one named `task`. Plans show its first line.
  script = name: variables: files: task: ''
    task=${task} ${assignments variables}
    ${definitions name files}
    $task
  '';

  # Such a script for the step that stops services. It runs from a file on the host, so that the step's undo, the guard and a later
  # deploy can all call its functions, even if the map has lost the module by then. nodemap/datamoves.go knows it by its first word.
  program = name: variables: files: task: ''
    task=${task} ${assignments variables}
    mkdir -p ${stateOf name}
    cat >${programOf name}.new <<'END_OF_PROGRAM'
    ${assignments variables}
    ${definitions name files}
    "$@"
    END_OF_PROGRAM
    mv ${programOf name}.new ${programOf name}
    exec sh -e ${programOf name} $task
  '';
  programOf = name: "${stateOf name}/program";
  undo = name: "test ! -e ${programOf name} || sh -e ${programOf name} give_up";

  # Where a module keeps the units that it has stopped, until they run again.
  stateOf = name: "/run/deploy-ssh-modules/${name}";

  copying = [ ./services.sh ./copies.sh ./ending.sh ];

  # A switch starts only the units that a target wants. This step starts the others.
  startAgain = name: {
    name = "start what was stopped";
    check.name = "no unit is left stopped";
    check.run = "test ! -e ${stateOf name}";
    run = script name { } [ ./services.sh ] "start_again";
  };

  folder = description: {
    inherit description;
    type = "string";
    pattern = "^(/[.]*[^/.\n][^/\n]*)+/?$";
  };
  withoutSlash = path: concatStringsSep "" (match "(.*[^/])/?" path);

  unit = {
    description = "the name of a unit, such as shop.service";
    type = "string";
    pattern = "^[A-Za-z0-9][^ /*?]*$";
  };
  unitName = name: if match ".*[.](service|socket|timer|path|target)" name == null then "${name}.service" else name;

  moveData = mkModule {
    name = "move-data";
    version = "2.0";
    config = {
      service = {
        description = "the service that uses the folder, by its name in the running system, or a list of such services";
        anyOf = [
          unit
          {
            type = "array";
            items = unit;
            minItems = 1;
          }
        ];
      };
      from = folder "the absolute path of the old folder, such as /var/lib/shop";
      to = folder "the absolute path of the new folder, such as /srv/shop";
    };
    make =
      { config, name }:
      let
        from = withoutSlash config.from;
        to = withoutSlash config.to;
        services = map unitName (if isList config.service then config.service else [ config.service ]);
        variables = { inherit from to services; };
        reading = [ ./systems.sh ./folders.sh ./receipts.sh ./move-is-due.sh ];
      in
      {
        before = [
          {
            name = "copy to ${to}";
            when.name = "only needed while the service has its data in ${from}";
            when.run = script name variables reading "move_may_be_due";
            run = program name variables (reading ++ copying ++ [ ./links.sh ./move.sh ]) "move_service_data";
            undo = undo name;
            timeout = "12h";
          }
        ];
        after = [ (startAgain name) ];
      };
  };

  # A node can move several folders, so each use is named after its folder: move-var-lib-shop.
  nameAfter =
    from:
    let
      name = concatStringsSep "" (map (part: if isString part then part else "-") (split "[^A-Za-z0-9_.]+" (withoutSlash from)));
      excess = stringLength name - 59;
    in
    "move" + (if excess > 0 then substring excess 59 name else name);

  isWithin = inner: outer: substring 0 (stringLength outer + 1) "${inner}/" == "${outer}/";
  overlap = a: b: isWithin a b || isWithin b a;

  postgresUpgrade = mkModule {
    name = "postgres-upgrade";
    version = "3.0";
    config = {
      from = {
        description = "the old major version";
        type = "integer";
        minimum = 10;
      };
      to = {
        description = "the new major version";
        type = "integer";
        minimum = 11;
      };
      package = {
        description = "the new PostgreSQL with your extensions, as a string with its store path; by default, the one that the new system runs";
        type = "string";
        default = "";
      };
    };
    make =
      { config, name }:
      let
        versions = { inherit (config) from to; };
        reading = [ ./systems.sh ./postgres-is-due.sh ];
        acting = reading ++ [ ./folders.sh ./receipts.sh ] ++ copying ++ [ ./postgres.sh ];
      in
      {
        before = [
          {
            name = "bring the data to version ${toString config.to}";
            when.name = "only needed while PostgreSQL runs version ${toString config.from}";
            when.run = script name versions reading "upgrade_is_due";
            run = program name config acting "upgrade_cluster";
            undo = undo name;
            timeout = "12h";
          }
        ];
        after = [
          (startAgain name)
          {
            name = "answers";
            check.unit = "postgresql.service";
            within = "1m";
          }
        ];
      };
  };

  # Returns a module whose uses get further attributes, which can depend on several fields of a valid configuration.
  refine =
    module: attributesFor:
    module
    // {
      __functor =
        _: config:
        let
          use = module config;
        in
        if use.problems == [ ] then use // attributesFor config else use;
    };

  wrongTarget = got: expected: {
    problems = [
      {
        path = "to";
        text = "got ${toString got}, but expected ${expected}";
      }
    ];
  };
in
{
  moveData = refine moveData (
    { from, to, ... }:
    if overlap (withoutSlash from) (withoutSlash to) then
      wrongTarget to "a folder that is neither inside ${from} nor around it"
    else
      { name = nameAfter from; }
  );

  postgresUpgrade = refine postgresUpgrade ({ from, to, ... }: if to > from then { } else wrongTarget to "a version above ${toString from}");
}
