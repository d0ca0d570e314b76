package fleet

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// The times are those of synctest's clock.
func TestNoAnswerIsNoConsent(t *testing.T) {
	t.Parallel()
	const flag = "--accept-danger unchecked"
	hangsOnFacts := func(h *appHost) { h.m.Update(func() { h.m.Hangs = "deploy/storefiles/facts.sh" }) }
	hangsOnSystems := func(h *appHost) {
		h.m.Update(func() { h.m.Hangs = "deploy/storefiles/storefiles.sh" })
		if err := os.RemoveAll(h.store.system(1, "good")); err != nil { // only the host has it now
			h.t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		version  int
		edit     string
		hangs    func(*appHost)
		isRevert bool
		accepts  []string
		// want is the version that runs in the end.
		want         int
		isPatient    bool
		namesTheFlag bool
	}{
		"a rollback":                   {version: 2, edit: "good", hangs: hangsOnFacts, want: 2, isPatient: true, namesTheFlag: true},
		"a revert":                     {version: 2, edit: "good", hangs: hangsOnFacts, isRevert: true, want: 2, isPatient: true},
		"the danger is accepted":       {version: 2, edit: "good", hangs: hangsOnFacts, accepts: []string{"downgrade:app-2.0"}, want: 1},
		"the search is skipped":        {version: 2, edit: "good", hangs: hangsOnSystems, accepts: []string{danger.Unchecked}, want: 1},
		"the systems show no danger":   {version: 1, edit: "edited", hangs: hangsOnFacts, want: 1},
		"the host remembers one":       {version: 2, edit: "typo", hangs: hangsOnSystems, want: 2, isPatient: true, namesTheFlag: true},
		"the host remembers no danger": {version: 1, edit: "typo", hangs: hangsOnSystems, want: 1, isPatient: true, namesTheFlag: true},
	} {
		t.Run(name, func(t *testing.T) {
			store := newAppStore(t)
			synctest.Test(t, func(t *testing.T) {
				h := newAppHost(t, store, "false")
				h.deploy(c.version, c.edit, true, false)
				deployed, start := h.m.Running, time.Now()
				c.hangs(h)
				h.wanted = store.system(1, "edited")
				said := h.command("the way back", func(f *Fleet, nodes []nodemap.Node) {
					if !c.isRevert {
						f.Rollback = &rollback.Request{}
					}
					f.Deploy.AcceptDangers = &c.accepts
					h.apply(t.Context(), f, nodes, nil)
				})
				isRefused := strings.Contains(said, "--accept-danger downgrade:app-2.0") && h.m.Running == deployed
				if store.versions[h.m.Running] != c.want || isRefused != (c.want == 2) || (c.want == 1 && h.m.Running == deployed) {
					h.fail("expected version %d, but the host runs %s", c.want, h.m.Running)
				}
				if took := time.Since(start); (took >= 2*time.Minute) != c.isPatient || strings.Contains(said, flag) != c.namesTheFlag {
					h.fail("expected %+v, but it took %s", c, took)
				}
			})
		})
	}
}
