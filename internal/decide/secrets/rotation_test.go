package secrets

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestWhatIsMoreThanARepair(t *testing.T) {
	table{
		"it is up to date":               expect("", same("db")),
		"it is missing":                  expect("", missing("db")),
		"it has a new value":             expect("exceeds replaces", changed("db")),
		"it is removed":                  expect("exceeds", extra("db")),
		"it gets another owner":          expect("exceeds", late("db")),
		"after a failed rotation":        expect("exceeds replaces", missing("db"), afterFail),
		"after a failed system":          expect("", missing("db"), keptFor(other)),
		"the host runs no system":        expect("", missing("db"), func(in *Input) { in.Host.Running = "" }),
		"--no-secrets":                   expect("", changed("db"), afterFail, noSecrets),
		"the new value is spared":        expect("replaces", changed("db"), missing("mail"), alone, behind),
		"a rollback with a reboot":       expect("", changed("db"), rollback, places, reboots),
		"a rollback restores old values": expect("exceeds", rollback, keptFor(running)),
	}.run(t, func(p *Plan) string {
		return flags(map[string]bool{"exceeds": p.ExceedsRepair, "replaces": p.ReplacesValues})
	})
}

func TestWhatTheHistoryListsAsRotated(t *testing.T) {
	fromFile := func(in *Input) { in.Node.Secrets["db"] = nodemap.Secret{Source: nodemap.Source{File: "/db"}} }
	table{
		"added, replaced and removed":  expect("db, key, mail", extra("mail"), changed("db"), missing("key")),
		"a file outside the flake":     expect("db", changed("db"), fromFile),
		"a renewal":                    expect("", changed("token")),
		"a repair":                     expect("", missing("db")),
		"a retry of a repair":          expect("", unproven("db")),
		"a retry of an addition":       expect("key", unproven("key")),
		"a retry of a rotation":        expect("db, key, mail", unproven("db"), same("mail"), unproven("key"), keptFor(running, "db", "mail", "key")),
		"an old checkout's repair":     expect("", changed("db"), missing("key"), alone, behind),
		"a run that leaves no records": expect("", changed("db"), noSource),
	}.run(t, func(p *Plan) string { return list(p.Rotated) })
}

func TestRestartsWithoutADrain(t *testing.T) {
	const warning = "a change of secrets alone restarts db.service without running \"drain\"; to drain the host first, use apply, " +
		"and give the steps that drain and return it `always = true`"
	step := func(s nodemap.Step) change { return func(in *Input) { in.Node.Before = append(in.Node.Before, s) } }
	command := nodemap.Command{Script: "true"}
	drain := step(nodemap.Step{Name: "drain", Run: command})
	table{
		"the drain is skipped": expect(warning, changed("db"), drain),
		"it is due":            expect("", changed("db"), step(nodemap.Step{Name: "due", Run: command})),
		"a check":              expect("", changed("db"), step(nodemap.Step{Name: "check"})),
		"an upload":            expect("", changed("db"), step(nodemap.Step{Name: "put", Put: &nodemap.Put{}})),
		"a download":           expect("", changed("db"), step(nodemap.Step{Name: "get", Get: &nodemap.Get{}})),
		"a new system":         expect("", changed("db"), drain, toOtherSystem),
		"--no-steps":           expect("", changed("db"), drain, func(in *Input) { in.Job.NoSteps = true }),
		"a repair":             expect("", missing("db"), drain),
		"the secret is spared": expect("", changed("db"), missing("mail"), drain, alone, behind),
	}.run(t, func(p *Plan) string { return p.UndrainedNote([]nodemap.Step{{Name: "due"}}) })
}
