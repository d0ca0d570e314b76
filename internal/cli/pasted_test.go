package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"mvdan.cc/sh/v3/shell"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// These flakes set the values that the flags below override. Each has the nodes web and db.
var flakesOfOthers = map[peers.Tool]string{
	peers.DeployRS: `{ deploy = { sshUser = "root"; sshOpts = [ "-p" "2200" ]; fastConnection = true; magicRollback = false; autoRollback = true;
		nodes = builtins.mapAttrs (name: own: own // { hostname = "${name}.invalid"; profiles = { }; deploy-ssh.toplevel = system name { }; })
		{ web = { }; db = { fastConnection = false; magicRollback = true; confirmTimeout = 45; }; }; }; }`,
	peers.Colmena: `{ colmenaHive = { __schema = "v0.5"; nodes = builtins.mapAttrs (name: _: { config = { system.build.toplevel = system name { };
		deployment = { targetHost = "${name}.invalid"; targetUser = "root"; buildOnTarget = true; replaceUnknownProfiles = false; }; }; }) { web = 0; db = 0; }; }; }`,
	peers.NixosRebuild: `{ nixosConfigurations = builtins.mapAttrs (name: _: { options = { };
		config = { networking.hostName = name; system.build.toplevel = system name { }; }; }) { web = 0; db = 0; }; }`,
}

// offered matches a whole command on a line of its own.
var offered = regexp.MustCompile(`(?m)^  (?:(nix flake update.*) && )?(?:([A-Z_]+=.*) )?deploy-ssh (.*)$`)

// paste runs a command as a shell would, and returns all that it prints.
func (f fleetOnPaper) paste(t *testing.T, variable, line string) (code int, output string) {
	t.Helper()
	env, envErr := shell.Fields(variable, nil)
	args, err := shell.Fields(line, nil)
	if envErr != nil || err != nil {
		t.Fatal(envErr, err)
	}
	var out, errs bytes.Buffer
	code = Run(t.Context(), Process{Args: args, Env: slices.Concat(f.env, env), Dir: f.dir, Stdout: &out, Stderr: &errs})
	return code, out.String() + errs.String()
}

// hintCase is a command of another tool, and the effect that its translation must have. A setting shows in what explain says
// with the same flags, and a run in the goal and nodes that the command takes. Other effects are checked by the flags
// that the command ends up with.
type hintCase struct {
	tool                       peers.Tool
	line                       string
	settings, takes, withFlags string
}

var hintCases = []hintCase{
	{peers.DeployRS, `--skip-checks --remote-build --ssh-user ann --ssh-opts='-o ConnectTimeout=9 -t' .#db`,
		`(?s)ConnectTimeout=9.*elevate +sudo.*buildOnTarget +true.*db.invalid port 22 as ann`, "switch db", ""},
	{peers.DeployRS, `--ssh-user ann --checksigs --temp-path /tmp --rollback-succeeded false --no-demarcate-output`,
		`(?s)db.invalid port 2200 as ann.*web.invalid port 2200 as ann`, "switch db,web", ""},
	{peers.DeployRS, `.#web --magic-rollback true --fast-connection false --auto-rollback false --hostname other.invalid`,
		`(?s)autoRollback +false.*confirmTimeout +2m0s.*substitute +true.*other.invalid port 2200`, "switch web", ""},
	{peers.DeployRS, `.#db --magic-rollback false --fast-connection true --activation-timeout 600`,
		`(?s)confirmTimeout +0s.*substitute +false.*switchTimeout +10m0s`, "switch db", ""},
	{peers.DeployRS, `--targets .#web --dry-activate --debug-logs --log-dir logs --result-path links`, "", "dry-activate web", "--verbose --report logs --goal dry-activate --keep-result=links"},
	{peers.DeployRS, `.#web --interactive-sudo true`, "", "", "--ask-password"},
	{peers.DeployRS, `.#web --interactive-sudo false --boot`, "", "boot web", ""},
	{peers.DeployRS, `.#web`, "", "switch web", ""},
	{peers.Colmena, `apply --on web --no-build-on-target --force-replace-unknown-profiles --evaluator streaming --eval-node-limit 0`,
		`(?s)buildOnTarget +false.*overwrite +true`, "switch web", ""},
	{peers.Colmena, `--color never --experimental-flake-eval apply boot --config flake.nix --legacy-flake-eval --no-gzip --nix-option cores 1`,
		"", "boot db,web", "--compress none --option cores=1"},
	{peers.Colmena, `apply-local --sudo --node web`, "", "", "--local --sudo --on web"},
	{peers.NixosRebuild, `switch --flake .#web --target-host ann@h.invalid --use-remote-sudo --fast --no-reexec --no-build-nix --no-ssh-tty --upgrade --upgrade-all`,
		`(?s)elevate +sudo.*h.invalid port 22 as ann`, "switch web", ""},
	{peers.NixosRebuild, `test --flake .# --target-host db --log-format raw --diff --no-build-output --quiet --no-net`, `user +- +DEPLOY_SSH_USER`, "test db", "--no-progress --offline"},
	{peers.NixosRebuild, `boot -F .#web --target-host h.invalid --install-grub -c work`, `specialisation +work`, "boot web", "--install-bootloader"},
	{peers.NixosRebuild, `switch --flake .#web --target-host h.invalid --dry-run`, "", "web", "plan "},
	{peers.NixosRebuild, `switch --flake .#web --target-host h.invalid --rollback`, "", "switch web", "rollback "},
	{peers.Nh, `os switch . --hostname web --target-host ann@h.invalid --no-nom --out-link result --bypass-root-check --no-validate --show-activation-logs`,
		`(?s)elevate +sudo.*h.invalid port 22 as ann`, "switch web", "--verbose"},
	{peers.Nh, `os boot .#db --target-host ann@h.invalid --elevation-strategy doas --dry`, `elevate +doas`, "db", "--goal boot"},
	{peers.Nh, `os switch .#db --target-host h.invalid --elevation-program run0 --update`, `elevate +run0`, "switch db", "nix flake update && "},
	{peers.Nh, `os switch ./.#db --target-host h.invalid --update-input a --update-input b`, "", "switch db", "nix flake update a b --flake ./. && "},
	{peers.Colmena, `apply --on web --passwd --non-interactive --upload-inputs --upload-secrets --ssh-accept-host`, "", "", "--ask-password --yes"},
}

func TestEveryTranslatedFlagHasACase(t *testing.T) {
	// TestSuggestionsForOtherToolsWork follows those that name a file.
	tested := []string{"--attr", "--file", "--include", "--path"}
	for _, c := range hintCases {
		tested = append(tested, strings.FieldsFunc(c.line, func(r rune) bool { return r == ' ' || r == '=' })...)
	}
	for _, row := range peers.Table() {
		if row.Kind == peers.Flag && row.How != peers.ByHand && !slices.Contains(tested, "--"+row.Theirs) {
			t.Errorf("no case has --%s", row.Theirs)
		}
	}
}

func TestPastedCommandsHaveTheirEffect(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	fleets := map[peers.Tool]fleetOnPaper{}
	for tool, outputs := range flakesOfOthers {
		f := newFleetOnPaper(t, outputs)
		f.env = append(f.env, "XDG_CACHE_HOME="+t.TempDir())
		fleets[tool] = f
	}
	fleets[peers.Nh] = fleets[peers.NixosRebuild]
	for _, c := range hintCases {
		f := fleets[c.tool]
		code, said := f.paste(t, "", c.line)
		command := offered.FindStringSubmatch(said)
		if code != 2 || command == nil || os.Remove(f.contacted) == nil {
			t.Errorf("%s: exit code %d, want a command and no contact:\n%s", c.line, code, said)
			continue
		}
		for _, flag := range strings.Split(c.withFlags, " --") {
			if !strings.Contains(command[0], flag) {
				t.Errorf("%s: %q is not in\n%s", c.line, flag, command[0])
			}
		}
		variable, line := command[2], command[3]
		if c.settings != "" {
			_, flags, _ := strings.Cut(onlyForRuns.ReplaceAllString(line, ""), " ")
			if _, explained := f.paste(t, variable, "explain "+flags); !regexp.MustCompile(c.settings).MatchString(explained) {
				t.Errorf("%s: %s is not in the settings of%s\n%s", c.line, c.settings, command[0], explained)
			}
		}
		if c.takes != "" {
			if _, records := f.paste(t, variable, line+" --json"); takenBy(records) != c.takes {
				t.Errorf("%s:%s took %q, want %q\n%s", c.line, command[0], takenBy(records), c.takes, records)
			}
			_ = os.Remove(f.contacted) // some goals end before the login
		}
	}
}

// onlyForRuns matches the flags in the cases that explain doesn't have.
var onlyForRuns = regexp.MustCompile(` --(install-bootloader|verbose|goal \S+)`)

func TestTargetHostWithoutANode(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := newFleetOnPaper(t, flakesOfOthers[peers.NixosRebuild]+` // {
		own = { web.host = "192.0.2.1"; db.host = "192.0.2.1"; bare = node "bare"; }; one.web.host = "192.0.2.1"; }`)
	f.env = append(f.env, "XDG_CACHE_HOME="+t.TempDir())
	for _, line := range []string{"--flake . --target-host ann@web", ".#own --target-host ssh://web:23", ".#one --target-host 192.0.2.1"} {
		code, out, errs, _ := f.run(t, nil, "switch --json "+line)
		if takenBy(out) != "switch web" || !strings.Contains(out, "if the host calls itself web") {
			t.Errorf("%s: exit code %d\n%s%s", line, code, out, errs)
		}
	}
	for line, nodes := range map[string]string{
		"switch --flake . --target-host web.invalid": "web",
		"switch --flake . --target-host h.invalid":   "db web",
		"apply .#own --target-host 192.0.2.1":        "db web",
		"apply .#own --target-host bare":             "bare",
		"plan --target-host web --out web.plan":      "web",
	} {
		code, _, errs, contacted := f.run(t, nil, line)
		var want string
		for node := range strings.FieldsSeq(nodes) {
			want += "\n  deploy-ssh " + line + " --on " + node
		}
		if code != 2 || contacted || !strings.HasSuffix(strings.ReplaceAll(errs, "'", ""), want+"\n") {
			t.Errorf("%s: exit code %d, want a command for each of %s:\n%s", line, code, nodes, errs)
		}
	}
	flags := &mapFlags{ref: "."}
	flags.add(unsorted(), "")
	if err := flags.set.Set("target-host", "db"); err != nil {
		t.Fatal(err)
	}
	m, err := flags.load(t.Context(), Process{Env: f.env, Dir: f.dir, Stderr: io.Discard})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	if len(m.Nodes) != 1 || m.Nodes[0].Expect.HostName != "db" {
		t.Errorf("the host needn't call itself db: %+v", m.Nodes)
	}
	f.says(t, "switch --flake .", 2, `\n  deploy-ssh switch --flake \. --local\n`)
}

// The logins of offered commands, as ssh would make them.
func TestOffersKeepTheLogin(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := newFleetOnPaper(t, flakesOfOthers[peers.NixosRebuild]+` // {
		own = { web = node "web" // { ssh.user = "bob"; }; db = node "db" // { ssh.user = "bob"; elevate = "doas"; }; top = node "top"; }; }`)
	config := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(config, []byte("User ann\nProxyCommand false\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f.env = append(f.env, "XDG_CACHE_HOME="+t.TempDir(), "DEPLOY_SSH_CONFIG="+config)
	_, said := f.paste(t, "NIX_SSHOPTS='-p 2222'", "switch --flake .#web --target-host h.invalid --build-host h.invalid --no-build-nix")
	command := offered.FindStringSubmatch(said)
	if command == nil {
		t.Fatalf("no offer:\n%s", said)
	}
	if _, explained := f.paste(t, command[2], strings.Replace(command[3], "switch", "explain", 1)); !strings.Contains(explained, "h.invalid port 2222 as ann") {
		t.Errorf("%s:\n%s", command[0], explained)
	}
	// Without a terminal, the question for the password shows who would use sudo.
	for node, asks := range map[string]bool{"web": true, "db": true, "top": false} {
		if _, said := f.paste(t, "", "exec .#own "+node+" --root --ask-sudo-password -- true"); strings.Contains(said, "asking for the password of bob") != asks {
			t.Errorf("--ask-sudo-password for %s:\n%s", node, said)
		}
	}
	if _, said := f.paste(t, "", "exec .#own web --root --ask-password -- true"); strings.Contains(said, "asking for the password") {
		t.Errorf("--ask-password implies sudo:\n%s", said)
	}
}

// Without arguments other than a flake, deploy-rs deploys every node.
func TestOverviewOfDeployRSFails(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := newFleetOnPaper(t, flakesOfOthers[peers.DeployRS])
	f.env = append(f.env, "XDG_CACHE_HOME="+t.TempDir())
	for line, want := range map[string]int{"CI= .": 2, "CI=true .": 2, "CI=true list": 0} {
		if code, out, errs, contacted := f.run(t, someTerminal(t), line); code != want || contacted || !strings.Contains(out, "web.invalid") {
			t.Errorf("%s: exit code %d, want %d:\n%s%s", line, code, want, out, errs)
		}
	}
}

func TestLocalIsOfferedOnlyForThisMachine(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	name := local.This().Name()
	f := newFleetOnPaper(t, fmt.Sprintf(`let own = { profiles.app.package = system "own" { }; }; in
		{ nodes.%[1]q = own; away.%[1]q = own // { host = "away.invalid"; }; }`, name))
	f.env = append(f.env, "XDG_CACHE_HOME="+t.TempDir())
	for line, want := range map[string]int{"switch": 1, "switch --target-host other.invalid": 0, "switch --target-host " + name: 0, "switch .#away": 0} {
		if _, said := f.paste(t, "", line+" --on "+name); !strings.Contains(said, "unreachable") || strings.Count(said, "--local") != want {
			t.Errorf("%s: want %d offers of --local:\n%s", line, want, said)
		}
	}
}

func TestSavedPlanKeepsItsHostBesideSecretArguments(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.web = node "web"; }`)
	_, said := f.paste(t, "", "plan web --target-host h.invalid --sudo --out p -- --option warn-dirty false")
	if want := "deploy-ssh apply --plan p --sudo --target-host h.invalid -- …"; !strings.Contains(said, want) {
		t.Errorf("want %s in:\n%s", want, said)
	}
}

func TestRetryKeepsAHostOptional(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.laptop = node "laptop" // { optional = true; }; }`)
	f.env = append(f.env, "XDG_CACHE_HOME="+t.TempDir(), "XDG_STATE_HOME="+t.TempDir(), "DEPLOY_SSH_CONFIG=/dev/null",
		`DEPLOY_SSH_OVERLAY={"nodes":{"laptop":{"options":["ProxyCommand=sleep 9"]}}}`)
	for _, tt := range []struct {
		line string
		code int
	}{{"apply", 0}, {"apply --retry-failed", 0}, {"apply laptop --retry-failed", 1}} {
		code, said := f.paste(t, "", tt.line+" --connect-timeout 1s --json")
		if code != tt.code || strings.Contains(said, `"verdict":"skipped"`) != (code == 0) {
			t.Errorf("%s: exit code %d, want %d:\n%s", tt.line, code, tt.code, said)
		}
	}
}

func TestSavedPlanKeepsItsGoal(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.web = node "web"; }`)
	for _, goal := range []string{"boot", "switch"} {
		f.run(t, nil, "plan --goal "+goal+" --out "+goal+".plan")
	}
	for line, want := range map[string]string{
		"apply --plan boot.plan": "boot web", "boot --plan boot.plan": "boot web", "apply push --plan boot.plan": "push web",
		"apply --plan switch.plan": "switch web", "boot --plan switch.plan": "boot web",
	} {
		if _, out, errs, _ := f.run(t, nil, line+" --json"); takenBy(out) != want {
			t.Errorf("%s took %q, want %q\n%s", line, takenBy(out), want, errs)
		}
	}
	f.says(t, "switch --plan boot.plan", 2, `made for the goal boot, not switch`)
	f.says(t, "plan --goal push", 2, `use test, boot or switch`)
	f.says(t, "plan --goal test --reboot", 2, `--reboot can't be used with --goal test`)
}
