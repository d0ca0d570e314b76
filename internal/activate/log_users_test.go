package activate

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestLogNamesUserUnitsAndMovedSockets(t *testing.T) {
	var s logScanner
	s.Write([]byte(`reloading user units for ann...
stopping the following user units: agent.service
starting the following user units: agent.service, new.service
reloading user units for bob...
restarting (post-activation) the following user units: sync.service
deploy-ssh: restarting web.socket, because its addresses have changed
deploy-ssh: restarting db.socket and db.service, because the addresses have changed
`))
	want := verdict.Changes{Restarted: []string{"web.socket", "db.socket", "db.service"}, Users: map[string]units.Actions{
		"ann": {Stop: []string{"agent.service"}, Start: []string{"agent.service", "new.service"}},
		"bob": {Restart: []string{"sync.service"}},
	}}
	if diff := cmp.Diff(want, s.changes); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}
