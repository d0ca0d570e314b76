package nixos

import (
	"context"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/journal"
	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file asks the host about the things that systemd's states don't show, and only when there is a reason to.

// noteLimit bounds a question whose answer is only a note.
const noteLimit = 15 * time.Second

// checkJournal adds to the reading after an activation the reloads that nginx has refused, and notes the stops that were not clean.
// It also looks after a failed deploy, because a second switch may not repeat the reload that the first has asked for.
func (s *System) checkJournal(ctx context.Context, r activate.Run, before host.Host, run *record.Run) {
	var earlier []string
	if verdict.Unproven(before) {
		earlier = before.UnprovenRuns()
	}
	after := &run.Host
	hasSwitched := run.Seen && after.BootID == r.BootID && after.Running == r.Toplevel
	if !hasSwitched || (!after.JournalHasNews && len(earlier) == 0) {
		return
	}
	ask := func() string { return probe.JournalOfActivation(r.ID, earlier) }
	if reading, isRead := s.JudgeReloads(ctx, after, journal.WorkersTime, ask); isRead {
		s.Record.Add(record.JournalRead{Reading: reading})
	}
}

// RecheckReloads is for a status. If the last deploy has failed and all units seem to work, it asks whether nginx still refuses its
// new settings. Without an answer the host counts as broken anyway.
func (s *System) RecheckReloads(ctx context.Context) {
	p := s.Record.Plan()
	runs := p.Host.UnprovenRuns()
	mayWork := !p.Assessment.StillFails || len(p.Assessment.Crashing) > 0 // a later reading may show that those have recovered
	seemsRepaired := verdict.Unproven(p.Host) && mayWork && !p.Host.Switching()
	if !seemsRepaired || len(runs) == 0 || !s.Session.Alive() {
		return
	}
	if reading, err := s.ReadJournal(ctx, probe.JournalOfActivation("", runs), noteLimit); err == nil {
		refused, _ := reading.RefusedReloads()
		s.Record.Add(record.StillRefused(refused))
	}
}

// CheckRestarts notes the stops that were not clean, among our own restarts since a time. It makes no new connection, and
// keeps no failure waiting for its rollback.
func (s *System) CheckRestarts(ctx context.Context, since time.Time) {
	if !s.Record.System().HasRestartedUnits() || s.Record.End() != nil || !s.Session.Alive() {
		return
	}
	if reading, err := s.ReadJournal(ctx, probe.RecentJournal(time.Since(since)+time.Second), noteLimit); err == nil {
		s.Record.Add(record.JournalRead{Reading: reading})
	}
}

// RunningJobs names the jobs of timers that a reboot would end now. A host that doesn't say has none, because they only get a note.
func (s *System) RunningJobs(ctx context.Context) []string {
	var answer strings.Builder
	if s.Session.Run(ctx, remote.Script{Doing: "listing the jobs of timers", Text: probe.TimerJobs(), Output: &answer, Timeout: noteLimit}) != nil {
		return nil
	}
	return systemd.Parse(answer.String()).RunningTimerJobs()
}
