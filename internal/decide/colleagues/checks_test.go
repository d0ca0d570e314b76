package colleagues

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestARecordNamesItsChecks(t *testing.T) {
	old, added := nodemap.Step{Name: "old", Check: &nodemap.Check{Port: 1}}, nodemap.Step{Name: "new", Check: &nodemap.Check{Port: 2}}
	sourceWith := func(steps ...nodemap.Step) *Source { return &Source{Steps: steps} }
	recordOf := func(s *Source) string { return Decide(Input{Source: s, Protects: true}).Record(noon) }
	read := func(record string) *host.Stamp {
		h, err := host.Parse([]byte("origin /nix/store/a deployed " + record + "\nobserved yes\n"))
		if err != nil || len(h.Origins) != 1 {
			t.Fatalf("%s: %v", record, err)
		}
		return h.Origins[0].Deployed
	}
	both := sourceWith(old, added, nodemap.Step{Name: "no check"})
	first := recordOf(sourceWith(old))
	updated := read(first + "\t" + checksLine(both.addedChecks(read(first))))
	if want := slices.Concat(CheckDigests(old), CheckDigests(added)); !slices.Equal(updated.Checks, want) || len(both.addedChecks(updated)) > 0 {
		t.Errorf("expected %v once, got %v", want, updated.Checks)
	}
	if read(recordOf(sourceWith())).Checks == nil {
		t.Error("a record without checks looks like that of an earlier release")
	}
	for _, s := range []*Source{{LacksSteps: true}, sourceWith(slices.Repeat([]nodemap.Step{old}, mostDigests)...)} {
		if record := read(recordOf(s)); record.Checks != nil || len(both.addedChecks(record)) > 0 {
			t.Errorf("an incomplete list of checks: %v", record.Checks)
		}
	}
}
