package advice

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// called returns the call of a command line such as "apply --goal test". Its commands can reach and repeat everything.
func called(line string) Call {
	words := strings.Fields(line)
	call := Call{Verb: words[0], Reaches: true, Repeats: true, Retries: true, Bare: func(string) bool { return true }}
	for _, word := range words[1:] {
		if name, isFlag := strings.CutPrefix(word, "--"); isFlag {
			name, _, _ = strings.Cut(name, "=")
			call.Flags = append(call.Flags, Flag{Name: name})
		}
		last := &call.Flags[len(call.Flags)-1]
		last.Words = append(last.Words, word)
	}
	return call
}

// detail is a fact about a case.
type detail func(*Case)

// after returns the case of the node web after a command line.
func after(line string, details ...detail) Case {
	c := Case{Node: "web", Call: called(line)}
	c.Rollback = c.Call.Verb == "rollback"
	for _, d := range details {
		d(&c)
	}
	return c
}

func unrepeatable(c *Case) { c.Call.Repeats = false }
func unreachable(c *Case)  { c.Call.Reaches = false }
func noReport(c *Case)     { c.Call.Retries = false }
func noMap(c *Case)        { c.Call.NoMap, c.Call.Implied = true, "web" }
func byFrontEnd(c *Case)   { c.Call.Caller = "tofu apply" }
func onDeployer(c *Case)   { c.OnDeployer = true }
func rebooted(c *Case)     { c.Rebooted = true }
func oldSecrets(c *Case)   { c.OldSecrets = true }
func onlyHome(c *Case)     { c.Selector = "web.home" }

func leftFor(generation int) detail { return func(c *Case) { c.Left, c.Back = true, generation } }
func about(subject string) detail   { return func(c *Case) { c.Cause.Subject = subject } }
func broken(units ...string) detail { return func(c *Case) { c.Units = units } }
func backTo(name string) detail     { return func(c *Case) { c.BackTo = &name } }
func logAt(file string) detail      { return func(c *Case) { c.Log = file } }

const switchLog = "/run/deploy-ssh/d1/test.log"

func lines(commands ...report.Command) string {
	var all []string
	for _, c := range commands {
		all = append(all, strings.TrimPrefix(c.Line, "deploy-ssh "))
	}
	return strings.Join(all, "; ")
}

func numbered(count int) (units []string) {
	for i := range count {
		units = append(units, fmt.Sprintf("u%d", i))
	}
	return units
}

func TestCommands(t *testing.T) {
	const none = ""
	home := func(c *Case) { c.Profile = "home" }
	nixArgs := func(c *Case) { c.Call.NixArgs = []string{"-L"} }
	candidates := func(c *Case) { c.Candidates = []int{7, 5} }
	sockets := func(names ...string) detail { return func(c *Case) { c.Sockets = names } }
	for _, tt := range []struct {
		name    string
		command command
		c       Case
		want    string
	}{
		{"a retry keeps the flags", again, after("apply --all --goal test"), "apply --all --goal test --retry-failed"},
		{"a second retry has its flag once", again, after("apply --retry-failed"), "apply --retry-failed"},
		{"a retry without a report names the node", again, after("apply --all", noReport), "apply web"},
		{"a retry of a profile stays with it", again, after("apply --all", noReport, onlyHome), "apply web.home"},
		{"a retry of a group is for its failed nodes", again, after("apply --on @eu"), "apply --on @eu --retry-failed"},
		{"a combined system is one node", again, after("apply --combined"), "apply --combined"},
		{"a rollback's retry names its generation", again, after("rollback --all --to 3", func(c *Case) { c.Chosen = 1 }), "rollback web --to 1"},
		{"a call that can't be repeated has no retry", again, after("apply", unrepeatable), none},
		{"a front-end's command is the retry", again, after("apply", byFrontEnd, unrepeatable), "tofu apply"},
		{"a front-end takes none of our flags", accept, after("apply", byFrontEnd, unrepeatable), none},
		{"a command keeps the flake", again, after("apply", func(c *Case) { c.Call.Ref = "./eu" }), "apply ./eu --retry-failed"},
		{"and the program", again, after("apply", func(c *Case) { c.Call.Program = "nix run . --" }), "nix run . -- apply --retry-failed"},
		{"Nix's arguments come last", again, after("apply", nixArgs), "apply --retry-failed -- -L"},
		{"except for exec", onHost("look", "df"), after("apply", nixArgs), "exec web --nix-arg=-L -- df"},
		{"exec is root if the login is", onHost("look", "df"), after("apply", func(c *Case) { c.Root = true }), "exec web --root -- df"},
		{"other verbs keep only the login's flags", status, after("apply --goal test --sudo"), "status web --sudo"},
		{"no command may reach another host", status, after("apply", unreachable), none},
		{"status needs no map", status, after("rollback --target-host h", noMap), "status --target-host h"},
		{"exec needs one", onHost("look", "df"), after("rollback --target-host h", noMap), none},

		{"a password is asked for instead of read", againAsking, after("apply --password-file p"), "apply --retry-failed --ask-password"},
		{"sudo is only for this node", againWithSudo, after("apply --all --elevate none"), "apply web --sudo"},
		{"so is a reboot", reboot, after("apply --all --goal boot --reboot=never"), "apply web --reboot"},
		{"so is accepting failed units", accept, after("apply --all"), "apply web --accept-degraded"},
		{"accepting forces no second reboot", accept, after("apply --all --force --reboot"), "apply web --reboot --accept-degraded"},
		{"so is accepting a danger", acceptDanger, after("apply --all", about("no-keys")), "apply web --accept-danger no-keys"},
		{"so is overwriting", overwrite, after("apply --all --overwrite"), "apply web --overwrite"},
		{"so is skipping steps", withoutSteps, after("apply --all"), "apply web --no-steps"},
		{"so is skipping secrets", withoutSecrets, after("rollback --all"), "rollback web --no-secrets"},
		{"a new value replaces a flag's old one", withFlag("unprotected", "trial-boot", "=never"), after("apply --trial-boot"), "apply web --trial-boot=never"},
		{"a longer limit replaces the old one", longer, after("apply --switch-timeout 1m"), "apply --retry-failed --switch-timeout 24h"},
		{"secrets has nothing to accept", accept, after("secrets"), none},
		{"a plan can't skip steps", withoutSteps, after("plan"), none},
		{"backups are turned on", backUp, after("apply"), "apply --retry-failed --backup-extension backup"},
		{"but keep their extension", backUp, after("apply --backup-extension old"), "apply --backup-extension old --retry-failed"},

		{"a reboot can replace a switch", rebootInstead, after("apply --goal switch"), "apply web --reboot"},
		{"but not a test", rebootInstead, after("apply --goal test"), none},
		{"and not on this machine", rebootInstead, after("apply", onDeployer), none},
		{"a hung rollback can reboot", rebootIntoTarget, after("rollback"), "rollback web --reboot"},
		{"a hung deploy can't", rebootIntoTarget, after("apply"), none},

		{"a rollback names its generation", goBack, after("apply --goal test --no-secrets", leftFor(4)), "rollback web --no-secrets --to 4"},
		{"a host on its good system needs none", goBack, after("apply"), none},
		{"without a generation, the operator chooses", goBack, after("apply", leftFor(0)), "generations web"},
		{"a profile is rolled back alone", goBack, after("apply", home, leftFor(4)), "rollback web.home --to 4"},
		{"also with the operator's choice", goBack, after("apply", home), "generations web"},
		{"old secrets return without a reboot", goBack, after("apply", oldSecrets, leftFor(1)), "rollback web --to 1 --reboot=never"},
		{"they need a generation, too", goBack, after("apply", oldSecrets, leftFor(0)), "generations web"},
		{"a rollback to the base system", goBack, after("apply", leftFor(4), backTo("")), "rollback web --to 4 --no-specialisation"},
		{"one to a specialisation", goBack, after("apply", leftFor(4), backTo("gpu")), "rollback web --to 4 --specialisation=gpu"},
		{"one to a strange name", goBack, after("apply", leftFor(4), backTo("a; b")), "rollback web --to 4"},
		{"a booted system is left by a reboot", goBack, after("apply", leftFor(4), rebooted), "rollback web --to 4 --reboot"},
		{"one that has not booted is not", goBack, after("apply --reboot", leftFor(4)), "rollback web --to 4"},
		{"a ban on reboots stays", goBack, after("apply --reboot=never", leftFor(4)), "rollback web --to 4 --reboot=never"},
		{"without a bus, a rollback reboots", goBackByReboot, after("apply", leftFor(4)), "rollback web --to 4 --reboot"},
		{"but not this machine", goBackByReboot, after("apply", leftFor(4), onDeployer), "rollback web --to 4"},
		{"a hung deploy is stopped by a rollback", ForceRollback, after("apply --all --sudo"), "rollback web --sudo --force-unlock"},
		{"a hung rollback keeps its target", ForceRollback, after("rollback --all --to 3 --force-unlock"), "rollback web --to 3 --force-unlock"},

		{"the last candidate", candidate(1), after("rollback --all", candidates), "rollback web --to 5"},
		{"there is no further one", candidate(2), after("rollback", candidates), none},
		{"the newest run replaces the given one", undoNewest, after("rollback --run=a", about("b")), "rollback --run=b"},
		{"unless there is none", undoNewest, after("rollback --run=a"), none},
		{"or the call can't be repeated", undoNewest, after("rollback --run=a", about("b"), unrepeatable), none},
		{"an earlier deploy by its run", undoEarlier, after("rollback --all --retry-failed", about("--run=a")), "rollback --all --run=a"},
		{"one by its node", undoEarlier, after("rollback --all", about("web.system")), "rollback web.system"},
		{"no earlier deploy", undoEarlier, after("rollback --all"), none},
		{"one that can't be named", undoEarlier, after("rollback", about("web"), unrepeatable), none},
		{"the operator's own run", undoOwn, after("rollback --run=a"), "rollback --run=a"},
		{"unless that can't be repeated", undoOwn, after("rollback --run=a", unrepeatable), none},
		{"a spared node by its name", byName, after("rollback --all", onlyHome), "rollback web.home"},
		{"unless that can't be repeated, either", byName, after("rollback --all", unrepeatable), none},

		{"missing secrets are uploaded", placeSecrets, after("apply --goal test"), "secrets web"},
		{"unless that has just failed", placeSecrets, after("secrets"), none},
		{"a rollback is finished", finishRollback, after("rollback"), "rollback --retry-failed"},
		{"a deploy has none to finish", finishRollback, after("apply"), none},
		{"an old map has the secrets", fromOldMap, after("rollback --all", about("./old")), "rollback ./old web"},
		{"if it is known", fromOldMap, after("rollback"), none},

		{"a checkout is pulled", pull, after("apply", about("/src")), "git -C /src pull"},
		{"if there is one", pull, after("apply"), none},
		{"unused kernels are named", removeKernels, after("apply", about("/boot/a /boot/b")), "exec web -- rm /boot/a /boot/b"},
		{"a boot variable is cleared", clearBootVariable, after("apply", about("bootctl set-default ''")), "exec web -- bootctl set-default ''"},
		{"cleaning up deletes no generation", makeRoom, after("apply"), "gc web"},
		{"deleting generations asks first", dropGenerations, after("apply"), "gc web --keep-generations 1 --ask"},
		{"no socket needs a restart", restartDeaf, after("apply"), none},
		{"nor does one with a strange name", restartDeaf, after("apply", sockets("a; b")), none},
		{"the switch's log", log, after("apply", logAt(switchLog)), "exec web -- tail -n 50 " + switchLog},
		{"but no other file", log, after("apply", logAt("/etc/shadow")), none},
		{"a journal has short names where they are clear", journal, after("apply", broken("a.service", "b.c.service", "d.mount")), "logs web -u a -u b.c.service -u d.mount"},
		{"it has ten units at most", journal, after("apply", broken(numbered(11)...)), "logs web -u " + strings.Join(numbered(10), " -u ")},
		{"without units, the switch's log helps", journal, after("apply", logAt(switchLog)), "exec web -- tail -n 50 " + switchLog},
	} {
		if got := lines(tt.command(tt.c)); got != tt.want {
			t.Errorf("%s: expected %q, got %q", tt.name, tt.want, got)
		}
	}
	if got := restartDeaf(after("apply", sockets("a.socket"))).Line; !strings.HasSuffix(got, " sh a.socket") {
		t.Errorf("expected a restart of a.socket, got %q", got)
	}
}

func TestCommandsBesideTheAdvice(t *testing.T) {
	const none = ""
	one, two := []string{"a"}, []string{"a", "b"}
	logsOf := func(failed ...string) string {
		c := after("status")
		c.Units = failed
		return journal(c).Line
	}
	for _, tt := range []struct{ name, got, want string }{
		{"a plan builds on one node", called("plan --no-build").PlanWithBuild(one), "plan a --build"},
		{"on several", called("plan").PlanWithBuild(two), "plan --on a,b --build"},
		{"it keeps a selection", called("plan --on @eu").PlanWithBuild(one), "plan --on @eu --build"},
		{"it needs a call that can be repeated", after("plan", unrepeatable).Call.PlanWithBuild(one), none},
		{"a front-end makes its own plans", after("plan", byFrontEnd).Call.PlanWithBuild(one), none},

		{"a rollout goes on", lines(called("apply --all").GoOnWithout(two)...), "apply --all --exclude a,b"},
		{"if it can be repeated", lines(after("apply", unrepeatable).Call.GoOnWithout(two)...), none},
		{"by us", lines(after("apply", byFrontEnd).Call.GoOnWithout(two)...), none},
		{"five nodes behind a canary are named", lines(called("apply --all").DeployOnly(numbered(5), "c")...), "apply --on u0,u1,u2,u3,u4"},
		{"six are too many", lines(called("apply --all").DeployOnly(numbered(6), "c")...), "apply --all --exclude c"},
		{"names must not widen a selection", lines(called("apply --on a.home").DeployOnly(one, "c")...), "apply --on a.home --exclude c"},
		{"a front-end can't name nodes", lines(after("apply", byFrontEnd).Call.DeployOnly(one, "c")...), none},

		{"a run is undone by its name", called("apply --all --goal test --no-steps").UndoRun("r", false), "rollback --no-steps --run=r"},
		{"after reboots, with reboots", called("apply --reboot").UndoRun("r", true), "rollback --run=r --reboot=needed"},
		{"without any, without", called("apply --reboot").UndoRun("r", false), "rollback --run=r"},
		{"a ban on reboots stays", called("apply --reboot=never").UndoRun("r", false), "rollback --run=r --reboot=never"},
		{"other hosts are not rolled back", after("apply", unreachable).Call.UndoRun("r", false), none},

		{"services are started", lines(Start(after("status"), []string{"a", "b; c"})...), "exec web -- systemctl start a"},
		{"or restarted", lines(Restart(after("status"), two)...), "exec web -- systemctl restart a b"},
		{"if there are any", lines(Start(after("status"), nil)...), none},
		{"a container's failed units have logs", logsOf("db/a", "other/b"), "exec web -- journalctl -M db -n 50 -u a"},
		{"a strange name gets none", logsOf("-x/a"), none},
		{"a program is run", called("apply --sudo --all").Exec("web"), "exec web --sudo --"},
	} {
		if got := strings.TrimPrefix(tt.got, "deploy-ssh "); got != tt.want {
			t.Errorf("%s: expected %q, got %q", tt.name, tt.want, got)
		}
	}
}

func TestAHostThatCommandsCannotReachGetsNoEmptyOnes(t *testing.T) {
	c := after("status", unreachable)
	got := Start(c, app)
	if len(got) > 0 {
		t.Errorf("got %q", got)
	}
}

func TestWhichCallsReplaceTheHost(t *testing.T) {
	for line, want := range map[string]bool{"apply --target-host h": true, "apply --local": true, "apply --sudo": false} {
		if got := called(line).ReplacesHost(); got != want {
			t.Errorf("%s: expected %t", line, want)
		}
	}
}

func TestARefusedFetchNamesItsRemedy(t *testing.T) {
	for kind, want := range map[cause.Kind]string{
		cause.LockedKey:    "ssh-add /key",
		cause.OpenKey:      "chmod 600 /key",
		cause.NoKey:        "IdentityFile",
		cause.LoginPrompts: "nix flake archive",
		0:                  "check that it knows your key",
	} {
		got := RefusedFetch("git@forge", cause.Cause{Kind: kind, Subject: "/key"})
		if !strings.HasPrefix(got, "git could not log in as git@forge") || !strings.Contains(got, want) {
			t.Errorf("expected the login and %q, got %q", want, got)
		}
	}
}
