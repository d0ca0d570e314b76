package job

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// The first fix has replaced the system whose watch had failed, but that watch still counts against the second one.
func TestSecondFixInheritsTheFailedWatch(t *testing.T) {
	p := Begin(New(Options{}, nodemap.Node{}, false))
	p.Host.Running, p.Host.FailedUnits = "/fix", []string{"app.service", "old.service"}
	p.Host.Unproven = &host.Activation{Before: "/late", Systems: []string{"/fix"}}
	p.Host.Changes = []host.Change{{System: "/late", Watch: &host.WatchRecord{State: host.WatchFailed, Units: []string{"app.service"}}}}
	if got := p.Inherited(p.Host); !slices.Equal(got, []string{"app.service"}) {
		t.Errorf("the deploy answers for %q", got)
	}
}
