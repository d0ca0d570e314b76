# Reads the output `deploy` of a flake for deploy-rs; see default.nix. The names are those of src/data.rs and flake.nix there.
deploy:
let
  inherit (builtins) all any attrNames elemAt filter head intersectAttrs isString match split;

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

  # The lines that activate.nixos writes into its script. Any other line does something that we would leave out.
  switch = "[$]PROFILE/bin/switch-to-configuration switch";
  usual = [
    "(#.*|set -euo pipefail|then|else|fi|cd /tmp)?"
    "(el)?if [[][[] \"[$][{](DRY_ACTIVATE|BOOT):-[}]\" == \"1\" []][]]"
    "echo [^ ]*-activate"
    "[$]PROFILE/bin/switch-to-configuration (switch|boot|dry-activate)"
    "sed -i '/\\^default /d' [^ ]*/loader/loader.conf"
  ];
  is = line: pattern: match " *(${pattern}) *" line != null;
  onlySwitches =
    script:
    let
      lines = filter isString (split "\n" (builtins.unsafeDiscardStringContext script));
    in
    any (line: is line switch) lines && all (line: any (is line) usual) lines;

  # A profile's path is a buildEnv of the system, the script that activates it, and deploy-rs's own program. Only
  # `override` gives its parts with every nixpkgs, and without evaluating that program.
  systemIn =
    place: path:
    let
      parts = (path.override (old: { passthru.parts = old.paths; })).parts;
      # Not the configuration itself: deploy-rs turns all of `deploy` into JSON.
      refuse = why: { "$refused" = "${place}.path ${why}; to deploy a NixOS system to it, name that: deploy-ssh.toplevel = self.nixosConfigurations.NAME.config.system.build.toplevel"; };
    in
    if !(path ? override) || match "activatable-.*" (path.name or "") == null then
      refuse "is not made by deploy-rs's activate functions"
    else if match "darwin-system-.*" (head parts).name != null then
      { "$refused" = "${place} is a nix-darwin system, which deploy-ssh can't deploy; to leave the node out of runs, add deploy-ssh.manual = true to it"; }
    else if !onlySwitches (elemAt parts 1).text or "" then
      refuse "has an activation of its own, which deploy-ssh would not run"
    else
      head parts;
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
      profiles = node.profiles or { };
      systems = filter (profile: pathOf profile profiles.${profile} == systemProfile) (attrNames profiles);
      system = head systems;
      ours = filter (set: set != { }) [ (deploy.deploy-ssh or { }) (node.deploy-ssh or { }) ];
      lacksSystem = systems == [ ] && !any (set: set ? toplevel) ours;
    in
    {
      inherit ours;
      system =
        if lacksSystem then
          { "$refused" = "${place} has no profile for the NixOS system, and deploy-ssh deploys no other; use deploy-rs for this node"; }
        else
          systemIn "${place}.profiles.${system}" profiles.${system}.path;
      fields = if lacksSystem then { manual = true; } else { };
      settings = {
        inherit lacksSystem;
        hostname = node.hostname or null;
        otherProfiles = filter (profile: systems == [ ] || profile != system) (attrNames profiles);
        # The innermost comes first.
        layers = (if systems == [ ] then [ ] else [ (layer "${place}.profiles.${system}" profiles.${system}) ]) ++ [
          (layer place node)
          (layer "deploy" deploy)
        ];
      };
    };
}
