package secrets

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// namesIn returns the secrets with which a deploy record begins.
func namesIn(record string) string {
	names, _, _ := strings.Cut(record, " ")
	return names
}

func TestWhichDeploysLeaveARecord(t *testing.T) {
	table{
		"a new value":              expect("[db]", changed("db")),
		"a removal":                expect("[mail]", extra("db"), same("mail")),
		"a new secret":             expect("[db,key]", missing("key"), same("db")),
		"a repair":                 expect("", missing("db")),
		"a renewal":                expect("", changed("token")),
		"a retry of a rotation":    expect("[db]", unproven("db"), afterFail),
		"a retry of a renewal":     expect("", unproven("token"), afterFail),
		"an old checkout":          expect("", missing("key"), behind),
		"one that may overwrite":   expect("[key]", missing("key"), behind, savedPlan),
		"a rollback with a reboot": expect("", missing("key"), rollback, places),
		"a run without a source":   expect("", changed("db"), noSource),
	}.run(t, func(p *Plan) string { return namesIn(p.NewRecord(committed)) })
}

func TestTheRecordKeepsTheSecretsOfOtherMaps(t *testing.T) {
	theirs := host.Ciphertext{Secret: "theirs", Digest: "abc"}
	in := inputs(extra("db"), remembers(theirs))
	in.Host.Present = []string{"db", "theirs"}
	in.Host.Declared = []string{"gone", "db", "theirs"}
	p := Decide(in)
	stamp := host.Stamp{Deployer: ourRunner, Time: committed, Revision: in.Source.Revision, Branch: "topic"}
	want := "[theirs] " + stamp.Line() + "\n" + host.CiphertextsLine([]host.Ciphertext{theirs})
	if got := p.NewRecord(committed.Add(time.Millisecond).In(time.FixedZone("east", 3600))); got != want {
		t.Errorf("got %s, expected %s", got, want)
	}
}

func TestKeepingTheRecordCurrent(t *testing.T) {
	forgets := remembers()
	table{
		"we have her commit":             expect("", same("db")),
		"we have her secrets without it": expect("match", same("db"), behind),
		"one differs":                    expect("", changed("db"), missing("token"), alone, behind),
		"a lost one proves nothing":      expect("", missing("db"), behind),
		"unless it is not in the flake":  expect("match", same("db"), missing("token"), behind),
		"or is new":                      expect("match", same("db"), missing("key"), behind),
		"an untrusted map":               expect("", same("db"), behind, overwrite, untrusted),
		"--no-secrets":                   expect("", same("db"), behind, forgets, noSecrets),
		"--overwrite":                    expect("replace [db]", same("db"), behind, overwrite),
		"--overwrite without a need":     expect("", same("db"), overwrite),
		"a saved plan":                   expect("match", same("db"), behind, savedPlan),
		"our file was encrypted again":   expect("ciphertexts", same("db"), forgets),
		"a repair learns its file":       expect("ciphertexts", missing("db"), forgets),
		"a rotation has its own record":  expect("", changed("db"), forgets),
		"a new secret that is in place":  expect("ciphertexts", same("db"), same("key"), forgets),

		"only the system has a record": expect("", same("db"), systemRecord(running), behind),
		"it gets no update of ours":    expect("", missing("token"), systemRecord(running), behind, overwrite),
		"it protects a lost secret":    expect("relies", missing("key"), noRecord),
		"and one that differs":         expect("relies", changed("db"), noRecord),
		"and those that we don't read": expect("relies", same("db"), noRecord, noSecrets),
		"if there are any":             expect("", noRecord, noSecrets),
	}.run(t, func(p *Plan) string {
		got := map[string]bool{"match": p.AddsMatch, "relies": p.ReliesOnSystemRecord}
		if update := p.RecordUpdate(committed); update != nil {
			got["replace "+namesIn(update.Line)] = update.Replaces
			got["ciphertexts"] = !update.Replaces && update.Line == host.CiphertextsLine([]host.Ciphertext{inPlace("ours")})
			got["another line"] = !update.Replaces && !got["ciphertexts"]
		}
		return flags(got)
	}, remembers(inPlace("ours")))
}

func TestHistoryEntry(t *testing.T) {
	run := &host.RunRecord{ID: "run"}
	for given, want := range map[*host.RunRecord]*host.RunRecord{run: run, nil: {ID: "id", Time: committed, By: ourRunner}} {
		in := inputs()
		in.Source.Run = given
		in.Host.ProbedAt = committed
		in.System.ToRun = other
		p := Decide(in)
		entry := host.Change{Deploy: "id", System: running, Purpose: host.ForSecrets, Run: want, Secrets: []string{"db"}}
		if diff := cmp.Diff(entry.JSON(), p.HistoryEntry("id", []string{"db"}).JSON()); diff != "" {
			t.Error(diff)
		}
	}
}
