package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestDownServices(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*host.Unit)
		want   bool
	}{
		"a stopped daemon":           {func(*host.Unit) {}, true},
		"a condition has skipped it": {func(u *host.Unit) { u.Skipped = true }, true},
		"the boot is not over":       {func(u *host.Unit) { u.WantedBy = []string{bootTarget} }, true},
		"its target is inactive":     {func(u *host.Unit) { u.WantedBy = []string{"sleep.target"} }, false},
		"only a service wants it":    {func(u *host.Unit) { u.WantedBy = []string{"web.service"} }, false},
		"a mount":                    {func(u *host.Unit) { u.Name = "data.mount" }, false},
		"a oneshot":                  {func(u *host.Unit) { u.Oneshot = true }, false},
		"a socket starts it":         {func(u *host.Unit) { u.Triggered = true }, false},
		"it has done its work":       {func(u *host.Unit) { u.Done = true }, false},
		"it has failed":              {func(u *host.Unit) { u.Active = "failed" }, false},
		"it is masked":               {func(u *host.Unit) { u.Load = "masked" }, false},
	} {
		units := host.Units{
			{Name: "app.service", Load: "loaded", Active: "inactive", WantedBy: []string{"app.target"}},
			{Name: "sleep.target", Load: "loaded", Active: "inactive"},
			{Name: bootTarget, Load: "loaded", Active: "inactive"},
		}
		c.change(&units[0])
		if got := DownServices(units); (len(got) > 0) != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
