package peers

var (
	colmenaKind = []Tool{Colmena, Morph, Wire}
	colmenaWire = []Tool{Colmena, Wire}
	clan        = []Tool{Clan}
	deployRS    = []Tool{DeployRS}
	colmena     = []Tool{Colmena}
	morph       = []Tool{Morph}
	wire        = []Tool{Wire}
	rebuild     = []Tool{NixosRebuild}
	nh          = []Tool{Nh}
)

const (
	askedOnce = "it asks once for each user, before any host is contacted"
	inRun     = "the file is /run/deploy-ssh-secrets/NAME; for another place, a step puts it there: put = { path = …; text.secret = \"NAME\"; }"
	firstKeys = "deploy-ssh trusts a host's first key, or only the keys that ssh.hostKey pins"
	onTarget  = "set it in a node or in defaults"
)

// In each kind, the most used names come first.
var table = []Row{
	{Kind: Field, Tools: colmenaKind, In: "deployment", Theirs: "targetHost", Ours: "host"},
	{Kind: Field, Tools: colmenaKind, In: "deployment", Theirs: "targetUser", Ours: "ssh.user"},
	{Kind: Field, Tools: colmenaKind, In: "deployment", Theirs: "targetPort", Ours: "ssh.port"},
	{Kind: Field, Tools: colmenaKind, In: "deployment", Theirs: "tags", Ours: "tags", Shared: true},
	{Kind: Field, Tools: colmenaWire, In: "deployment", Theirs: "sshOptions", Ours: "ssh.options", Note: "bare Key=Value items, without -o"},
	{Kind: Field, Tools: wire, In: "deployment", Theirs: "target", Ours: "host", Note: "the user goes into ssh.user, the port into ssh.port, and further hosts into fallbackHosts"},
	{Kind: Field, Tools: colmenaWire, In: "deployment", Theirs: "privilegeEscalationCommand", Ours: "elevate", Note: "\"sudo\", \"doas\", \"su\" or \"run0\""},
	{Kind: Field, Tools: colmenaWire, In: "deployment", Theirs: "buildOnTarget", Ours: "deploy.buildOnTarget", Note: onTarget},
	{Kind: Field, Tools: []Tool{Morph}, In: "deployment", Theirs: "substituteOnDestination", Ours: "deploy.substitute", Note: "it is the default"},
	{Kind: Field, Tools: colmenaWire, In: "deployment", Theirs: "allowLocalDeployment", Ours: "local", Note: "other machines reach the node over ssh"},
	{Kind: Field, Tools: colmenaWire, In: "deployment", Theirs: "replaceUnknownProfiles", Ours: "deploy.overwrite", Note: "it is false by default in deploy-ssh, whose check uses the git history instead of your store"},
	{Kind: Field, Tools: colmenaWire, In: "deployment", Theirs: "keys", Ours: "secrets", Note: "its fields have different names"},
	{Kind: Field, Tools: morph, In: "deployment", Theirs: "secrets", Ours: "secrets", Note: "its fields have different names", Shared: true},
	{Kind: Field, Tools: morph, In: "deployment", Theirs: "healthChecks", Ours: "after", Note: "use steps with a check; deploy-ssh always checks the units and tries a new login"},
	{Kind: Field, Tools: morph, In: "deployment", Theirs: "preDeployChecks", Ours: "before", Note: "use steps with a check"},
	{Kind: Field, Tools: morph, In: "deployment", Theirs: "buildOnly", Ours: "manual", Note: "deploy-ssh build still builds it"},
	{Kind: Field, Tools: morph, In: "network", Theirs: "ordering", Ours: "order", Note: "put it in the node map, next to the node names; a list of nodes is already ordered", Shared: true},
	{Kind: Field, Tools: colmenaKind, Theirs: "deployment", Note: "write its fields in the node itself: host, tags, ssh, elevate, secrets"},
	{Kind: Field, Tools: colmenaWire, Theirs: "meta", Note: "make each system with nixpkgs.lib.nixosSystem, with its own nixpkgs and specialArgs"},
	{Kind: Field, Tools: morph, Theirs: "network", Note: "make each system with nixpkgs.lib.nixosSystem, with its own nixpkgs"},

	{Kind: Field, Tools: deployRS, In: "nodes.NAME", Theirs: "hostname", Ours: "host"},
	{Kind: Field, Tools: deployRS, Theirs: "sshUser", Ours: "ssh.user"},
	{Kind: Field, Tools: deployRS, Theirs: "sshOpts", Ours: "ssh.options", Note: "bare Key=Value items: [ \"-p\" \"2222\" ] is [ \"Port=2222\" ]; a node's list replaces the shared one"},
	{Kind: Field, Tools: deployRS, In: "nodes.NAME", Theirs: "profiles", Ours: "profiles", Note: "but a NixOS system is the node's toplevel"},
	{Kind: Field, Tools: deployRS, In: "nodes.NAME", Theirs: "profilesOrder", Ours: "profilesOrder", Note: "the system comes first unless it is named"},
	{Kind: Field, Tools: deployRS, In: "nodes.NAME.profiles.NAME", Theirs: "profilePath", Ours: "link", Note: "a field of the profile"},
	{Kind: Field, Tools: deployRS, In: "nodes.NAME.profiles.system", Theirs: "path", Ours: "toplevel", Note: "the NixOS configuration itself, without activate.nixos around it"},
	{Kind: Field, Tools: deployRS, Theirs: "user", Note: "a field of each profile, and root for the system; ssh.user is the login user", Shared: true},
	{Kind: Field, Tools: deployRS, Theirs: "sudo", Ours: "elevate", Note: "\"sudo\", \"doas\", \"su\" or \"run0\""},
	{Kind: Field, Tools: deployRS, Theirs: "interactiveSudo", Ours: "--ask-password", Note: askedOnce},
	{Kind: Field, Tools: deployRS, Theirs: "magicRollback", Ours: "deploy.confirmTimeout", Note: `on by default; "0" turns it off`},
	{Kind: Field, Tools: deployRS, Theirs: "confirmTimeout", Ours: "deploy.confirmTimeout", Note: `a time such as "30s"`},
	{Kind: Field, Tools: deployRS, Theirs: "autoRollback", Ours: "deploy.autoRollback", Note: "false by default"},
	{Kind: Field, Tools: deployRS, Theirs: "activationTimeout", Ours: "--switch-timeout", Note: "it is a flag; without it a switch has no limit, except in a container"},
	{Kind: Field, Tools: deployRS, Theirs: "fastConnection", Ours: "deploy.substitute", Note: "it means the opposite, so true becomes false"},
	{Kind: Field, Tools: deployRS, Theirs: "remoteBuild", Ours: "deploy.buildOnTarget", Note: onTarget},
	{Kind: Field, Tools: deployRS, Theirs: "groups", Ours: "tags", Note: "a list, in the node"},
	{Kind: Field, Tools: deployRS, Theirs: "tempPath", Note: "a run's files are in /run/deploy-ssh on the host"},

	{Kind: SecretField, Tools: colmena, In: "keys.NAME", Theirs: "keyFile", Ours: "file", Note: "a path on this machine as a string, because a Nix path would be copied to the store, where all users can read it; for an encrypted file, use age"},
	{Kind: SecretField, Tools: colmena, In: "keys.NAME", Theirs: "keyCommand", Ours: "command"},
	{Kind: SecretField, Tools: colmena, In: "keys.NAME", Theirs: "text", Ours: "age", Note: "a string in a flake ends up in the world-readable Nix store; put the secret in an age file with `deploy-ssh secrets edit FILE.age`"},
	{Kind: SecretField, Tools: colmenaKind, In: "keys.NAME", Theirs: "permissions", Ours: "mode", Note: "the default is 0400"},
	{Kind: SecretField, Tools: colmenaWire, In: "keys.NAME", Theirs: "user", Ours: "owner"},
	{Kind: SecretField, Tools: colmenaWire, In: "keys.NAME", Theirs: "group", Ours: "group", Shared: true},
	{Kind: SecretField, Tools: colmenaWire, In: "keys.NAME", Theirs: "destDir", Note: inRun},
	{Kind: SecretField, Tools: colmenaWire, In: "keys.NAME", Theirs: "name", Note: "the name of the attribute is the name of the file"},
	{Kind: SecretField, Tools: colmenaKind, In: "keys.NAME", Theirs: "uploadAt", Note: "leave it out: secrets are there before the activation; an owner that the activation creates is set afterwards"},
	{Kind: SecretField, Tools: []Tool{Morph, Wire}, In: "keys.NAME", Theirs: "source", Ours: "file", Note: "it is a path on this machine, as a string; use command for a program and age for an encrypted file"},
	{Kind: SecretField, Tools: wire, In: "keys.NAME", Theirs: "environment", Note: "the program has the environment of deploy-ssh; command = [ \"env\" \"A=b\" … ] adds to it"},
	{Kind: SecretField, Tools: morph, In: "secrets.NAME", Theirs: "destination", Note: inRun},
	{Kind: SecretField, Tools: morph, In: "secrets.NAME", Theirs: "action", Ours: "restartUnits", Note: "it lists the units to restart when the content changes; for anything else, use a step"},
	{Kind: SecretField, Tools: morph, In: "secrets.NAME", Theirs: "mkDirs", Note: "leave it out: the folder always exists"},

	{Kind: Flag, Tools: rebuild, Theirs: "use-remote-sudo", Ours: "--sudo", Shared: true},
	{Kind: Flag, Tools: rebuild, Theirs: "elevate", Ours: "--elevate", Shared: true},
	{Kind: Flag, Tools: rebuild, Theirs: "ask-sudo-password", Ours: "--ask-password", Note: askedOnce, Shared: true},
	{Kind: Flag, Tools: rebuild, Theirs: "ask-elevate-password", Ours: "--ask-password", Note: askedOnce, Shared: true},
	{Kind: Flag, Tools: rebuild, Theirs: "use-substitutes", Short: "s", Ours: "--substitute-on-destination", Note: "it is the default"},
	{Kind: Flag, Tools: rebuild, Theirs: "flake", Ours: "--flake FLAKE#NODE", Note: "or give the flake and the nodes as arguments", Shared: true},
	{Kind: Flag, Tools: rebuild, Theirs: "rollback", Ours: "deploy-ssh rollback"},
	{Kind: Flag, Tools: rebuild, Theirs: "profile-name", Note: "it is always the system profile"},
	{Kind: Flag, Tools: rebuild, Theirs: "specialisation", Ours: "--specialisation NAME", Note: "or set deploy.specialisation; without either, a host keeps its current specialisation; the boot entry starts the base system"},
	{Kind: Flag, Tools: rebuild, Theirs: "install-bootloader", Ours: "--install-bootloader"},
	{Kind: Flag, Tools: rebuild, Theirs: "attr", Short: "A", Ours: "deploy-ssh apply ATTRIBUTE -- --file FILE", Note: "the attribute is the first argument"},
	{Kind: Flag, Tools: []Tool{NixosRebuild, Colmena, DeployRS, Wire}, Theirs: "file", Ours: "deploy-ssh apply -- --file FILE", Note: "arguments after -- are for Nix"},
	{Kind: Flag, Tools: rebuild, Theirs: "include", Short: "I", Ours: "deploy-ssh apply -- --file '<nixpkgs/nixos>' -I nixos-config=FILE", Note: "arguments after -- are for Nix"},
	{Kind: Flag, Tools: rebuild, Theirs: "upgrade", Ours: "nix flake update"},
	{Kind: Flag, Tools: rebuild, Theirs: "fast", Note: "leave it out: deploy-ssh builds only the systems"},
	{Kind: Flag, Tools: rebuild, Theirs: "no-reexec", Note: "leave it out: deploy-ssh builds only the systems"},
	{Kind: Flag, Tools: rebuild, Theirs: "no-build-nix", Note: "leave it out: deploy-ssh builds only the systems"},
	{Kind: Flag, Tools: []Tool{NixosRebuild, Morph}, Theirs: "dry-run", Ours: "deploy-ssh plan", Note: "--goal dry-activate shows what a switch would do"},

	{Kind: Flag, Tools: colmena, Theirs: "nix-option", Ours: "--option NAME VALUE"},
	{Kind: Flag, Tools: colmena, Theirs: "no-substitutes", Ours: "--no-substitute", Shared: true},
	{Kind: Flag, Tools: colmena, Theirs: "no-gzip", Ours: "--compress none"},
	{Kind: Flag, Tools: colmena, Theirs: "config", Short: "f", Ours: "deploy-ssh apply ./hive.nix", Note: "the file or flake is the first argument"},
	{Kind: Flag, Tools: colmena, Theirs: "eval-node-limit", Ours: "--eval-processes N", Note: "deploy-ssh finds out how many systems fit into the memory"},
	{Kind: Flag, Tools: colmena, Theirs: "evaluator", Note: "leave it out: deploy-ssh evaluates in several processes by itself"},
	{Kind: Flag, Tools: colmena, Theirs: "force-replace-unknown-profiles", Ours: "--overwrite"},
	{Kind: Flag, Tools: colmenaWire, Theirs: "no-keys", Ours: "--no-secrets", Shared: true},
	{Kind: Flag, Tools: colmena, Theirs: "no-build-on-target", Ours: "--build-on-target=false"},

	{Kind: Flag, Tools: deployRS, Theirs: "targets", Ours: "--on NAME,GLOB,@TAG"},
	{Kind: Flag, Tools: []Tool{DeployRS, Nh}, Theirs: "hostname", Short: "H", Note: "name the node as an argument; to reach it at another address, add --target-host HOST"},
	{Kind: Flag, Tools: deployRS, Theirs: "ssh-user", Ours: "--target-host USER@HOST", Note: "for several nodes, set DEPLOY_SSH_USER"},
	{Kind: Flag, Tools: deployRS, Theirs: "profile-user", Note: "it belongs in the profile's entry, as its user"},
	{Kind: Flag, Tools: deployRS, Theirs: "ssh-opts", Ours: "ssh.options", Note: "it belongs in the node's entry, or in an ssh_config file given with --ssh-config"},
	{Kind: Flag, Tools: deployRS, Theirs: "interactive-sudo", Ours: "--ask-password", Note: askedOnce},
	{Kind: Flag, Tools: deployRS, Theirs: "dry-activate", Ours: "--goal dry-activate"},
	{Kind: Flag, Tools: deployRS, Theirs: "boot", Ours: "--goal boot", Shared: true},
	{Kind: Flag, Tools: deployRS, Theirs: "test", Ours: "--goal test", Shared: true},
	{Kind: Flag, Tools: deployRS, Theirs: "groups", Ours: "--on @TAG", Shared: true},
	{Kind: Flag, Tools: deployRS, Theirs: "no-demarcate-output", Note: "leave it out: for output that a program reads, use --json"},
	{Kind: Flag, Tools: deployRS, Theirs: "magic-rollback", Ours: "--confirm-timeout 2m", Note: "that is the default; --confirm-timeout 0 turns it off"},
	{Kind: Flag, Tools: deployRS, Theirs: "confirm-timeout", Ours: "--confirm-timeout 2m", Shared: true},
	{Kind: Flag, Tools: deployRS, Theirs: "auto-rollback", Ours: "--auto-rollback", Note: "--auto-rollback=false turns it off", Shared: true},
	{Kind: Flag, Tools: deployRS, Theirs: "rollback-succeeded", Note: "a failure affects one node only; to take the others back, run deploy-ssh rollback"},
	{Kind: Flag, Tools: deployRS, Theirs: "activation-timeout", Ours: "--switch-timeout", Shared: true},
	{Kind: Flag, Tools: deployRS, Theirs: "fast-connection", Ours: "--no-substitute"},
	{Kind: Flag, Tools: deployRS, Theirs: "remote-build", Ours: "--build-on-target", Shared: true},
	{Kind: Flag, Tools: deployRS, Theirs: "checksigs", Note: "leave it out: deploy-ssh signs what it copies, and the host checks that"},
	{Kind: Flag, Tools: deployRS, Theirs: "skip-checks", Short: "s", Note: "leave it out: deploy-ssh does not run nix flake check"},
	{Kind: Flag, Tools: deployRS, Theirs: "interactive", Short: "i", Ours: "--ask"},
	{Kind: Flag, Tools: deployRS, Theirs: "temp-path", Note: "a run's files are in /run/deploy-ssh on the host"},
	{Kind: Flag, Tools: deployRS, Theirs: "log-dir", Ours: "--report DIR", Note: "deploy-ssh keeps a report of each run anyway, with a log for each host"},
	{Kind: Flag, Tools: deployRS, Theirs: "debug-logs", Ours: "--verbose", Note: "-vv adds ssh's debug log and the scripts"},
	{Kind: Flag, Tools: deployRS, Theirs: "result-path", Ours: "--keep-result=DIR"},

	{Kind: Flag, Tools: nh, Theirs: "dry", Short: "n", Ours: "deploy-ssh plan"},
	{Kind: Flag, Tools: nh, Theirs: "update", Short: "u", Note: "run nix flake update first"},
	{Kind: Flag, Tools: nh, Theirs: "update-input", Short: "U", Note: "run nix flake update INPUT first"},
	{Kind: Flag, Tools: nh, Theirs: "keep-since", Short: "K", Note: "use deploy-ssh gc NODE --keep-days DAYS"},

	{Kind: Flag, Tools: clan, Theirs: "upload-inputs", Note: "leave it out: deploy-ssh evaluates the flake itself, so hosts never fetch its inputs"},

	{Kind: Flag, Tools: morph, Theirs: "tagged", Ours: "--on @TAG"},
	{Kind: Flag, Tools: morph, Theirs: "order-by-tags", Ours: "order", Note: "it belongs in the node map; or write the nodes as a list"},
	{Kind: Flag, Tools: morph, Theirs: "upload-secrets", Note: "leave it out: each deploy places the secrets"},
	{Kind: Flag, Tools: morph, Theirs: "passwd", Ours: "--ask-password", Note: askedOnce},
	{Kind: Flag, Tools: morph, Theirs: "skip-health-checks", Ours: "--accept-degraded", Note: "it makes the boot entry even if units have failed"},
	{Kind: Flag, Tools: morph, Theirs: "skip-pre-deploy-checks", Ours: "--no-check"},

	{Kind: Flag, Tools: wire, Theirs: "path", Ours: "deploy-ssh apply -- --file FILE", Note: "arguments after -- are for Nix"},
	{Kind: Flag, Tools: wire, Theirs: "handle-unreachable", Ours: "--skip-offline", Note: "or set optional = true in a node"},
	{Kind: Flag, Tools: wire, Theirs: "ssh-accept-host", Note: "leave it out: " + firstKeys},
	{Kind: Flag, Tools: wire, Theirs: "non-interactive", Ours: "--yes"},
	{Kind: Flag, Tools: wire, Theirs: "always-build-local", Ours: "--build-on-target=false"},

	{Kind: Verb, Tools: []Tool{NixosRebuild, Colmena, Wire, Morph}, Theirs: "switch", Ours: "deploy-ssh switch NODE", Shared: true},
	{Kind: Verb, Tools: []Tool{NixosRebuild, Colmena, Wire, Morph}, Theirs: "boot", Ours: "deploy-ssh boot NODE", Shared: true},
	{Kind: Verb, Tools: []Tool{NixosRebuild, Colmena, Wire, Morph}, Theirs: "test", Ours: "deploy-ssh apply --goal test"},
	{Kind: Verb, Tools: []Tool{NixosRebuild, Colmena, Wire, Morph}, Theirs: "dry-activate", Ours: "deploy-ssh apply --goal dry-activate"},
	{Kind: Verb, Tools: []Tool{NixosRebuild, Colmena, Wire, Morph}, Theirs: "build", Ours: "deploy-ssh build", Shared: true},
	{Kind: Verb, Tools: []Tool{Colmena, Wire, Morph}, Theirs: "push", Ours: "deploy-ssh apply --goal push"},
	{Kind: Verb, Tools: rebuild, Theirs: "list-generations", Ours: "deploy-ssh generations"},
	{Kind: Verb, Tools: rebuild, Theirs: "dry-build", Ours: "deploy-ssh build --dry-run"},
	{Kind: Verb, Tools: clan, Theirs: "machines", Ours: "deploy-ssh list .#clan", Note: "for machines update, use deploy-ssh apply .#clan NODE"},
	{Kind: Verb, Tools: nh, Theirs: "os", Note: "leave it out, and name a node or pass --local"},
	{Kind: Verb, Tools: morph, Theirs: "deploy", Ours: "deploy-ssh apply"},
	{Kind: Verb, Tools: morph, Theirs: "check-health", Ours: "deploy-ssh status"},
	{Kind: Verb, Tools: colmena, Theirs: "eval", Ours: "nix eval .#nixosConfigurations.NAME.config.OPTION", Note: "deploy-ssh check evaluates all systems"},
	{Kind: Verb, Tools: []Tool{NixosRebuild, Colmena}, Theirs: "repl", Ours: "nix repl", Note: "there, :lf . loads the flake with its nodes and nixosConfigurations"},
	{Kind: Verb, Tools: wire, Theirs: "inspect", Ours: "deploy-ssh explain"},
	{Kind: Verb, Tools: wire, Theirs: "show", Ours: "deploy-ssh explain"},
	{Kind: Verb, Tools: colmena, Theirs: "apply-local", Ours: "deploy-ssh apply --local"},
	{Kind: Verb, Tools: []Tool{Colmena, Morph}, Theirs: "upload-keys", Ours: "deploy-ssh secrets"},

	{Kind: Variable, Tools: []Tool{NixosRebuild, Colmena, DeployRS, Morph}, Theirs: "NIX_SSHOPTS", Ours: "ssh.options", Note: "or name an ssh_config file in DEPLOY_SSH_CONFIG"},
	{Kind: Variable, Tools: rebuild, Theirs: "NIX_SUDOOPTS", Ours: `elevate = "sudo"`},
	{Kind: Variable, Tools: []Tool{Colmena, Morph}, Theirs: "SSH_CONFIG_FILE", Ours: "DEPLOY_SSH_CONFIG"},
	{Kind: Variable, Tools: morph, Theirs: "SSH_IDENTITY_FILE", Ours: "DEPLOY_SSH_KEY"},
	{Kind: Variable, Tools: morph, Theirs: "SSH_USER", Ours: "DEPLOY_SSH_USER"},
	{Kind: Variable, Tools: morph, Theirs: "SSH_SKIP_HOST_KEY_CHECK", Note: firstKeys},
}
