package secrets

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// change turns the inputs of a plain deploy into those of a row.
type change = func(*Input)

type row struct {
	changes []change
	want    string
}

func expect(want string, changes ...change) row { return row{changes, want} }

type table map[string]row

// run asks one question about the plan of each row. The common changes come before those of the row.
func (rows table) run(t *testing.T, ask func(*Plan) string, common ...change) {
	t.Helper()
	for name, r := range rows {
		plan := Decide(inputs(slices.Concat(common, r.changes)...))
		if got := ask(&plan); got != r.want {
			t.Errorf("%s:\n     got %q\nexpected %q", name, got, r.want)
		}
	}
}

const (
	running, other = "/running", "/other"
	app            = "app.service"
)

var (
	ourRunner = host.Deployer{User: "ci", Machine: "runner-2", Author: "bot"}
	colleague = host.Deployer{User: "ann", Machine: "laptop"}
	committed = time.Date(2024, 1, 2, 0, 0, 0, 0, time.UTC)
)

// inputs are those of a deploy to a host that is up to date. Our revision contains the one from which a colleague has deployed
// the secrets "db", "mail" and "token".
func inputs(changes ...change) Input {
	older := &host.Revision{Commit: "a", Committed: committed.Add(-time.Hour)}
	in := Input{
		Job:    Job{Places: true, Replaces: true, ProtectsOthersWork: true},
		Node:   nodemap.Node{Secrets: map[string]nodemap.Secret{}},
		Host:   Host{Running: running},
		System: System{ToBoot: running, ToRun: running, IsRunning: true, UpToDate: true, Starts: true, Boots: true, Activates: true},
		Source: &Source{
			Deployer: ourRunner, Revision: &host.Revision{Commit: "b", Committed: committed}, Branch: "topic",
			Digests: map[string]string{"/db.age": "ours"}, Ancestry: verdict.Contains,
		},
	}
	in.Host.Origin = &host.Stamp{Deployer: colleague, Time: older.Committed, Revision: older, Branch: "topic"}
	in.Host.Declared = []string{"db", "mail", "token"}
	all(changes...)(&in)
	return in
}

func all(changes ...change) change {
	return func(in *Input) {
		for _, c := range changes {
			c(in)
		}
	}
}

// secret adds one whose value is in the flake, unless its name is "token": that one comes from a command.
func secret(name string, state host.SecretState) change {
	return func(in *Input) {
		source := nodemap.Source{Age: "/" + name + ".age"}
		if name == "token" {
			source = nodemap.Source{Command: []string{"pass"}}
		}
		if state != host.SecretExtra {
			in.Node.Secrets[name] = nodemap.Secret{Source: source, Restart: []string{name + ".service"}}
		}
		in.Host.Secrets = append(in.Host.Secrets, host.Secret{Name: name, State: state})
		if state != host.SecretSame {
			differs(verdict.SecretsDiffer)(in)
		}
	}
}

func same(name string) change     { return secret(name, host.SecretSame) }
func changed(name string) change  { return secret(name, host.SecretChanged) }
func missing(name string) change  { return secret(name, host.SecretMissing) }
func extra(name string) change    { return secret(name, host.SecretExtra) }
func late(name string) change     { return secret(name, host.SecretLate) }
func unproven(name string) change { return secret(name, host.SecretUnproven) }

func differs(kind verdict.Kind) change {
	return func(in *Input) { in.Host.Differences = append(in.Host.Differences, verdict.Difference{Kind: kind}) }
}

func keptFor(system string, names ...string) change {
	return func(in *Input) {
		in.Host.KeptFor = system
		in.Host.Old = names
	}
}

func ancestry(a verdict.Ancestry) change { return func(in *Input) { in.Source.Ancestry = a } }

func remembers(known ...host.Ciphertext) change {
	return func(in *Input) { in.Host.Ciphertexts = known }
}

// use is a secret that app.service of a rollback's target requires.
func use(name string, how host.SecretUse) change {
	how.File = nodemap.SecretsFolder + "/" + name
	how.Unit = cmp.Or(how.Unit, app)
	return func(in *Input) { in.Host.Uses = append(in.Host.Uses, how) }
}

// lacks is a secret of the map that a rollback finds missing.
func lacks(name string) change {
	return func(in *Input) {
		in.Node.Secrets[name] = nodemap.Secret{Path: "/keys/" + name + ".txt"}
		in.Host.Missing = append(in.Host.Missing, in.Node.SecretFile(name))
	}
}

var (
	behind    = ancestry(verdict.Lacks)
	afterFail = all(keptFor(running), differs(verdict.SecretsOpen))
)

func alone(in *Input) {
	in.Job.Alone = true
	in.System.Starts, in.System.Boots, in.System.Activates = false, false, false
}

func rollback(in *Input) { in.Job = Job{Restores: true} }

func noSecrets(in *Input) {
	in.Job.NoSecrets = true
	in.Job.Places = false
}

func overwrite(in *Input) { in.Job.Overwrite, in.Job.MayOverwrite = true, true }

func toOtherSystem(in *Input) {
	in.System.ToBoot, in.System.ToRun = other, other
	in.System.IsRunning, in.System.UpToDate = false, false
}

func savedPlan(in *Input)    { in.Job.MayOverwrite = true }
func force(in *Input)        { in.Job.Force = true }
func places(in *Input)       { in.Job.Places = true }
func reboots(in *Input)      { in.System.Reboots = true }
func noActivation(in *Input) { in.System.Activates = false }
func noSource(in *Input)     { in.Source = nil }
func noRecord(in *Input)     { in.Host.Origin = nil }
func onMain(in *Input)       { in.Source.Branch = host.MainBranch }
func untrusted(in *Input)    { in.Node.LeftOut = []string{"secrets"} }
func unfinished(in *Input)   { in.Host.UnfinishedRefill = true }

// flags names those that are true.
func flags(values map[string]bool) string {
	maps.DeleteFunc(values, func(_ string, isSet bool) bool { return !isSet })
	return strings.Join(slices.Sorted(maps.Keys(values)), " ")
}

// outcome has a check's notes and its refusal, one on each line.
func outcome(c verdict.Check) string {
	lines := c.Notes.Whole()
	if c.Refusal != nil {
		lines = append(lines, string(c.Refusal.Verdict)+": "+c.Refusal.Reason.Whole())
	}
	return strings.Join(lines, "\n")
}
