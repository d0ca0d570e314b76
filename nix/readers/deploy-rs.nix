# Reads the output `deploy` of a flake for deploy-rs; see default.nix. The names are those of src/data.rs and flake.nix there.
deploy:
let
  inherit (builtins) all any attrNames elem elemAt filter foldl' head intersectAttrs isString mapAttrs match removeAttrs split;

  generic = {
    sshUser = null;
    user = null;
    sshOpts = null;
    sudo = null;
    interactiveSudo = null;
    fastConnection = null;
    remoteBuild = null;
    autoRollback = null;
    magicRollback = null;
    confirmTimeout = null;
    activationTimeout = null;
  };
  layer = place: set: intersectAttrs generic set // { inherit place; };

  systemProfile = "/nix/var/nix/profiles/system";
  pathOf = name: profile: if (profile.profilePath or null) != null then profile.profilePath else "/nix/var/nix/profiles/${name}";

  # The lines of the script around every activation.
  frame = [
    "(#.*|set -euo pipefail|then|else|fi|cd /tmp)?"
    "(el)?if [[][[] \"[$][{](DRY_ACTIVATE|BOOT):-[}]\" == \"1\" []][]]"
    "echo [^ ]*-activate"
  ];
  # The lines that activate.nixos adds. Any other line does something that we would leave out.
  switch = "[$]PROFILE/bin/switch-to-configuration switch";
  switching = [
    "[$]PROFILE/bin/switch-to-configuration (switch|boot|dry-activate)"
    "sed -i '/\\^default /d' [^ ]*/loader/loader.conf"
  ];
  # That of activate.home-manager and activate.darwin.
  activating = [ "(HOME=/var/root )?[$]PROFILE/activate" ];

  # A profile's path is a buildEnv of its content, the script that activates it, and deploy-rs's own program. Only
  # `override` gives its parts with every nixpkgs, and without evaluating that program.
  unwrap =
    path:
    let
      parts = (path.override (old: { passthru.parts = old.paths; })).parts;
      lines = filter isString (split "\n" (builtins.unsafeDiscardStringContext (elemAt parts 1).text or ""));
      is = line: pattern: match " *(${pattern}) *" line != null;
      isWrapper = path ? override && match "activatable-.*" (path.name or "") == [ ];
    in
    {
      inherit isWrapper;
      base = head parts;
      holds = name: isWrapper && match name (head parts).name != null;
      runs = pattern: isWrapper && any (line: is line pattern) lines;
      only = patterns: all (line: any (is line) (frame ++ patterns)) lines;
    };
  isNixOS = inner: inner.holds "nixos-system-.*" || inner.runs ".*switch-to-configuration.*";

  # The wrapper is the generation, so that deploy-rs can roll back to it.
  profileIn =
    link: user: profile:
    let
      inner = unwrap profile.path;
      kind =
        if !inner.runs "(.* )?([$]PROFILE|[.])/activate( .*)?" then
          "custom"
        else if inner.holds "home-manager-generation" then
          "home-manager"
        else if inner.holds "darwin-system-.*" then
          "darwin"
        else
          "custom";
      usual = kind != "custom" && inner.only activating;
    in
    {
      inherit kind user;
      link = profile.profilePath or null;
    }
    // (
      # home-manager itself points the link of this name at the bare generation.
      if usual && kind == "home-manager" && baseNameOf link == "home-manager" then
        { package = inner.base; }
      # A Mac also has generations of darwin-rebuild, which lack deploy-rs's script.
      else if usual && kind == "darwin" && link == systemProfile then
        { package = profile.path; }
      else
        {
          package = profile.path;
          activate = ''"$PROFILE/deploy-rs-activate"'';
        }
    );

  systemIn =
    place: user: profile:
    let
      inner = unwrap profile.path;
      # Not the configuration itself: deploy-rs turns all of `deploy` into JSON.
      refuse = why: { "$refused" = "${place}.path ${why}; to deploy a NixOS system to it, name that: deploy-ssh.toplevel = self.nixosConfigurations.NAME.config.system.build.toplevel"; };
    in
    if !inner.isWrapper then
      refuse "is not made by deploy-rs's activate functions"
    else if !isNixOS inner then
      { "$profile" = profileIn systemProfile user profile; }
    else if !(inner.runs switch && inner.only switching) then
      refuse "has an activation of its own, which deploy-ssh would not run"
    else
      inner.base;

  otherIn =
    place: name: user: profile:
    if isNixOS (unwrap profile.path) then
      { "$refused" = "${place} is a NixOS system outside the system profile, where a host doesn't boot it; name the profile `system`"; }
    else
      profileIn (pathOf name profile) user profile;
in
{
  tool = "deploy-rs";
  names = attrNames deploy.nodes;
  shared = { };
  node =
    name:
    let
      node = deploy.nodes.${name};
      place = "deploy.nodes.${name}";
      placeOf = profile: "${place}.profiles.${profile}";
      profiles = node.profiles or { };
      systems = filter (profile: pathOf profile profiles.${profile} == systemProfile) (attrNames profiles);
      system = head systems;
      others = removeAttrs profiles (if systems == [ ] then [ ] else [ system ]);
      ourName = profile: if systems != [ ] && profile == system then "system" else profile;

      ownerOf =
        profile:
        let
          values = setting: map (set: set.${setting} or null) [ profiles.${profile} node deploy ];
        in
        head (filter (user: user != null) (values "user" ++ values "sshUser") ++ [ null ]);
      # What profilesOrder doesn't name comes last, also the system.
      order = foldl' (all: profile: if elem profile all then all else all ++ [ profile ]) [ ] (node.profilesOrder or [ ] ++ systems);
      ours = filter (set: set != { }) [ (deploy.deploy-ssh or { }) (node.deploy-ssh or { }) ];
      # deploy-rs passes over such a node.
      isEmpty = profiles == { } && !any (set: set ? toplevel || set ? profiles) ours;
    in
    (
      if isEmpty then
        { system."$refused" = "${place} has no profiles"; }
      else if systems == [ ] then
        { }
      else
        { system = systemIn (placeOf system) (ownerOf system) profiles.${system}; }
    )
    // {
      inherit ours;
      fields =
        if isEmpty then
          { manual = true; }
        else if others == { } then
          { }
        else
          {
            profiles = mapAttrs (profile: otherIn (placeOf profile) profile (ownerOf profile)) others;
            profilesOrder = map ourName order;
          };
      settings = {
        hostname = node.hostname or null;
        profiles = builtins.listToAttrs (
          map (profile: {
            name = ourName profile;
            value = layer (placeOf profile) profiles.${profile};
          }) (attrNames profiles)
        );
        # The inner one comes first.
        layers = [
          (layer place node)
          (layer "deploy" deploy)
        ];
      };
    };
}
