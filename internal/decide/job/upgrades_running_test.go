package job

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
)

// The running system is that of a failed deploy, whose service has filled its folder since.
func TestAServiceThatAFailedDeployHasBrought(t *testing.T) {
	const data = "StateDirectory=db"
	v1, v2, none := oneService{"db", "1.0", data}, oneService{"db", "2.0", data}, oneService{}
	for name, c := range map[string]struct {
		good, running, wanted oneService
		want                  string
	}{
		"it is no upgrade":              {none, v1, v1, ""},
		"the fix upgrades it":           {none, v1, v2, "db 1.0 → 2.0"},
		"the target has an old version": {v1, v2, v2, "db 1.0 → 2.0"},
		"it has replaced another":       {oneService{"shop", "3.0", data}, v1, v1, "db 1.0 (db may have taken over another service's data)"},
		"only the fix brings it":        {none, none, v1, "db 1.0 (the new service db may use existing data)"},
	} {
		p := planFromGoodSystem()
		good, running := strings.Replace(p.ToRun(), "new", "good", 1), strings.Replace(p.ToRun(), "new", "old", 1)
		p.Host.Running, p.Host.Profile, p.Assessment.LastGood = running, good, good
		r := system.NewReader(system.Wanted{})
		if err := r.Read(t.Context(), oneServiceStore{good: c.good, running: c.running, p.ToRun(): c.wanted}, p.SystemsToCompare()...); err != nil {
			t.Fatal(err)
		}
		if got := upgrade.List(p.Compare(Services{Systems: r.Systems}).Upgrades); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
