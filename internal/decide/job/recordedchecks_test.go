package job

import (
	"slices"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestARecordNamesItsChecks(t *testing.T) {
	old, added := nodemap.Step{Name: "old", Check: &nodemap.Check{Port: 1}}, nodemap.Step{Name: "new", Check: &nodemap.Check{Port: 2}}
	planWith := func(steps ...nodemap.Step) *Plan {
		p := &Plan{Job: Job{Policy: PolicyOf(Options{})}}
		p.Source, p.Node.After = &Source{}, steps
		return p
	}
	read := func(record string) *host.Stamp {
		h, err := host.Parse([]byte("origin /nix/store/a deployed " + record + "\nobserved yes\n"))
		if err != nil || len(h.Origins) != 1 {
			t.Fatalf("%s: %v", record, err)
		}
		return h.Origins[0].Deployed
	}
	now, both := time.Unix(1000, 0), planWith(old, added)
	first := planWith(old).Stamp(now)
	updated := read(first + "\t" + both.addedChecks(read(first)))
	if want := slices.Concat(CheckDigests(old), CheckDigests(added)); !slices.Equal(updated.Checks, want) || both.addedChecks(updated) != "" {
		t.Errorf("expected %v once, got %v", want, updated.Checks)
	}
	if read(planWith().Stamp(now)).Checks == nil {
		t.Error("a record without checks looks like that of an earlier release")
	}
	untrusted := planWith()
	untrusted.Node.LeftOut = []string{"steps"}
	for _, p := range []*Plan{untrusted, planWith(slices.Repeat([]nodemap.Step{old}, mostDigests)...)} {
		if record := read(p.Stamp(now)); record.Checks != nil || both.addedChecks(record) != "" {
			t.Errorf("an incomplete list of checks: %v", record.Checks)
		}
	}
}
