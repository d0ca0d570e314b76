package status

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

const newSystem = "/nix/store/00000000000000000000000000000001-new"

func TestCondition(t *testing.T) {
	old := func(p *job.Plan) { p.Host.Running, p.Host.Profile, p.Host.BootEntry = "/old", "/old", "/old" }
	failed := func(p *job.Plan) { p.Host.FailedUnits = []string{"web.service"} }
	open := func(p *job.Plan) { p.Host.OpenSteps = []host.OpenStep{{Name: "drain", Run: "r"}} }
	held := func(p *job.Plan) { p.Host.Hold = &host.Hold{Run: "r"} }
	type changes = []func(*job.Plan)
	for _, tt := range []struct {
		name    string
		changes changes
		item    *drift.Item
		want    report.Condition
		// first is the first finding, and drift a part of the last drift; empty for none.
		first, drift string
	}{
		{"up to date", nil, nil, report.Fine, "", ""},
		{"an old system", changes{old}, nil, report.Outdated, "runs old", "boots another"},
		{"a dead service", changes{failed}, nil, report.Broken, "failed: web.service", ""},
		{"a dead service on an old system", changes{old, failed}, nil, report.Broken, "failed: web.service", "boots another"},
		{"an ignored service", changes{failed, func(p *job.Plan) { p.Node.IgnoreUnits = []string{"web.*"} }}, nil, report.Fine, "failed, but ignored: web.service", ""},
		{"a crash loop", changes{old, func(p *job.Plan) { p.Host.Restarting = []string{"web.service"} }}, nil, report.Restarting, "web.service", "boots another"},
		{"a new kernel", changes{func(p *job.Plan) { p.Host.RebootPending = []string{"kernel"} }}, nil, report.AwaitsReboot, "new kernel", ""},
		{"after apply boot", changes{func(p *job.Plan) { p.Host.Running, p.Host.LinkOrder.Staged = "/old", true }}, nil, report.AwaitsReboot, "the new system starts at the next boot", "runs another"},
		{"after apply test", changes{old, func(p *job.Plan) { p.Host.Running = newSystem }}, nil, report.Drifted, "a reboot starts another system", "boots another"},
		{"open steps", changes{open}, nil, report.Broken, "unfinished steps: drain", "drain"},
		{"open steps of a live deploy", changes{open, held, failed}, nil, report.Deploying, "the deploy r is under way", "a deploy is under way"},
		{"open steps of a killed deploy", changes{open, held, func(p *job.Plan) { p.Orphaned = true }}, nil, report.Broken, "unfinished steps: drain", "drain"},
		{"an edited file", nil, &drift.Item{Step: "motd", File: "/etc/motd", State: drift.Differs, ClosedBy: drift.Apply}, report.Drifted, "out of date: /etc/motd", ""},
		{"a requirement", nil, &drift.Item{Step: "healthy", State: drift.Differs}, report.Broken, "check fails: healthy", ""},
	} {
		p := &job.Plan{}
		p.Host.Running, p.Host.Profile, p.Host.BootEntry, p.Host.Loader = newSystem, newSystem, newSystem, "grub"
		for _, change := range tt.changes {
			change(p)
		}
		p.Assessment = verdict.Assess(p.Host, p.Node.Ignores)
		s := report.Status{Wanted: newSystem}
		if describe(&s, p); tt.item != nil {
			s.Beside = []drift.Part{{Items: []drift.Item{*tt.item}}}
			findBeside(&s)
		}
		first, last := append(s.Findings, report.Finding{})[0].Text, slices.Concat([]string{""}, s.Drift)[len(s.Drift)]
		if s.Condition != tt.want || !strings.Contains(first, tt.first) || (first == "") != (tt.first == "") || !strings.Contains(last, tt.drift) || (last == "") != (tt.drift == "") {
			t.Errorf("%s: %s, findings %v, drift %q", tt.name, s.Condition, s.Findings, s.Drift)
		}
	}
}

// A host is as wanted only if its boot loader's last run ended well.
func TestStatusOfALoaderThatFailed(t *testing.T) {
	for _, tt := range []struct{ loader, entry, unmade, want string }{
		{"", "", "", ""},
		{"", "", newSystem, "the last boot loader update failed"},
		{"grub", newSystem, newSystem, "the last boot loader update failed"},
		{"grub", "/old", newSystem, "boots another system"},
	} {
		var h host.Host
		h.Running, h.Profile, h.Loader, h.BootEntry, h.UnmadeEntry = newSystem, newSystem, tt.loader, tt.entry, tt.unmade
		s := report.Status{Wanted: newSystem}
		describe(&s, &job.Plan{Known: job.Known{Host: h}})
		if got := strings.Join(s.Drift, "; "); got != tt.want {
			t.Errorf("%+v: drift %q, want %q", tt, got, tt.want)
		}
	}
}
