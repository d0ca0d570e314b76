package planfile

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// The bound is on what a record adds to the file.
func TestFits(t *testing.T) {
	tooltest.Slow(t)
	empty := len(encoded(t, some()))
	change := packages.Change{Name: "python3.13-cryptography", Before: []string{"44.0.1"}, After: []string{"45.0.7"}}
	for count := 10_000; count <= 20_000; count += 1000 {
		plan := some()
		record := &plan.Nodes[0].Planned
		record.Packages = &packages.Changes{Changed: slices.Repeat([]packages.Change{change}, count)}
		added, err := len(encoded(t, plan))-empty, Fits(*record)
		if (err != nil) != (added > maxRecord) || count == 10_000 && err != nil || count == 20_000 && err == nil {
			t.Errorf("%d packages add %d bytes: %v", count, added, err)
		}
	}
}

func TestRedact(t *testing.T) {
	const strong, weak = "hunter2hunter2", "12345678"
	plan := some()
	seen := plan.Nodes[0].Planned
	now := seen.Now
	now.FailedUnits, now.Label, now.LockHolder = []string{"tunnel@" + strong + ".service"}, strong, strong
	now.OpenSteps, now.Origins = []host.OpenStep{{Name: strong}}, []host.Origin{{Deployed: &host.Stamp{Deployer: host.Deployer{User: strong}}}}
	now.MachineID, now.BootID, now.Running, now.Profile, now.BootEntry = "a"+weak, "b"+weak, "/c"+weak, "/d"+weak, "/e"+weak

	clean := Redact(redact.NewRedactor(redact.New(strong), redact.New(weak)), seen, nil)
	plan.Nodes[0].Planned = clean
	if text := encoded(t, plan); strings.Contains(text, strong) {
		t.Errorf("the file has the secret:\n%s", text)
	}
	if moved := verdict.Moved(host.Host{State: clean.Now.State, Identity: clean.Now.Identity}, host.Host{State: now.State, Identity: now.Identity}); moved != "" {
		t.Errorf("the host seems to have changed: %s", moved)
	}
}
