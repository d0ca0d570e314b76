package job

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestCollection(t *testing.T) {
	now := time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)
	system := func(number int) string { return fmt.Sprint("/nix/store/system-", number) }
	keep := func(newest int) func(*Plan) { return func(p *Plan) { p.Settings.Keep = &newest } }
	for _, tt := range []struct {
		name    string
		changes []func(*Plan)
		want    string
	}{
		{"no setting", nil, "delete [] spare [1 2 3 4]"},
		{"keep 0", []func(*Plan){keep(0), func(p *Plan) { p.Settings.KeepDays = new(1) }}, "delete [] spare [1 2 3 4]"},
		{"--keep-days over the map's 0", []func(*Plan){keep(0), func(p *Plan) { p.Settings.KeepDays, p.Deploy.KeepDays = new(35), new(35) }}, "delete [1] spare []"},
		{"keep 9", []func(*Plan){keep(9)}, "delete [] spare [] the setting keeps every generation"},
		{"keep 3", []func(*Plan){keep(3)}, "delete [1 2 3] spare []"},
		{"days alone", []func(*Plan){func(p *Plan) { p.Settings.KeepDays = new(35) }}, "delete [1] spare []"},
		{"an old boot", []func(*Plan){keep(1), func(p *Plan) { p.Host.Booted = system(1) }}, "delete [2 3 4] spare [] also keeps generation 1 (the host booted from it), generation 5 (for a rollback)"},
		{"an old default entry", []func(*Plan){keep(1), func(p *Plan) { p.Host.BootEntry = system(3) }}, "delete [1 2 4] spare [] also keeps generation 3 (the default)"},
		{"after a rollback", []func(*Plan){keep(2), func(p *Plan) {
			p.Host.Generation, p.Host.Running, p.Host.Profile, p.Host.Booted, p.Host.BootEntry = 3, system(3), system(3), system(3), system(3)
		}}, "delete [1 4] spare []"},
		{"a deploy", []func(*Plan){keep(1), func(p *Plan) { p.Host.Hold = &host.Hold{Run: "r"} }}, "locked"},
		{"a dead deploy of ours", []func(*Plan){keep(3), func(p *Plan) { p.Host.Hold, p.Orphaned = &host.Hold{Run: "r"}, true }}, "delete [1 2 3]"},
		{"a rollback timer", []func(*Plan){func(p *Plan) { p.Host.Runs = []host.Run{{State: "waiting"}} }}, "locked"},
		{"a trial", []func(*Plan){keep(1), func(p *Plan) { p.Host.Trial.Left = true }}, "delete [] spare [] no generation was deleted, because a trial"},
		{"an unreadable loader", []func(*Plan){keep(1), func(p *Plan) { p.Host.BootEntry = "" }}, "delete [] spare [] no generation was deleted, because the host's default"},
		{"an entry for one boot", []func(*Plan){keep(1), func(p *Plan) { p.Host.BootsOnce = true }}, "delete [] spare [] no generation was deleted, because an entry is set"},
		{"a container", []func(*Plan){keep(3), func(p *Plan) { p.Host.BootEntry, p.Host.Container = "", "lxc" }}, "delete [1 2 3]"},
		{"a specialisation boots", []func(*Plan){keep(1), func(p *Plan) { p.Host.BootEntry = "/nix/store/special" }}, "delete [] spare [] no generation was deleted, because a new boot menu"},
		{"--keep-days keeps the map's number", []func(*Plan){keep(4), func(p *Plan) { p.Settings.KeepDays, p.Deploy.KeepDays = new(1), new(1) }}, "delete [1 2] "},
		{"both flags, and 0 keeps all", []func(*Plan){keep(0), func(p *Plan) { p.Settings.KeepDays, p.Deploy.KeepDays, p.Deploy.Keep = new(1), new(1), new(0) }}, "delete [] "},
		{"an old one runs", []func(*Plan){keep(3), func(p *Plan) { p.Host.Running = system(1) }}, "delete [2 3] spare [] also keeps generation 1 (running)"},
		{"only profiles", []func(*Plan){keep(1), func(p *Plan) { p.Node.NoSystem = true }}, "delete [] spare []"},
	} {
		p := &Plan{Job: Job{Policy: PolicyOf(Options{})}}
		p.At, p.Host.Generation = now, 6
		p.Host.Running, p.Host.Profile, p.Host.Booted, p.Host.BootEntry = system(6), system(6), system(6), system(6)
		for number := 1; number <= 6; number++ {
			p.Host.Generations = append(p.Host.Generations, host.Generation{Number: number, System: system(number), Time: now.AddDate(0, 0, 10*(number-6))})
		}
		for _, change := range tt.changes {
			change(p)
		}
		c := p.Collection()
		got := fmt.Sprint("delete ", c.Generations, " spare ", c.Spare)
		if c.End != nil {
			got = string(c.End.Verdict)
		} else if c.Blocked != nil {
			got += " " + c.Blocked.Reason.Whole()
		} else {
			got += " " + c.Note
		}
		if !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
