package script

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

const (
	// goingBack stands in a log between the activation that has failed and that of the old generation.
	goingBack = "deploy-ssh: the activation failed; rolling back the profile"
	// keptLines is how many lines of a failed activation its result has.
	keptLines = 8
	// grace covers the start of two activations, the time in which a deaf one is killed, and the wait for crashing services.
	grace = 50 * time.Second
	// quiet is after how long without a line we say what we wait for.
	quiet = 5 * time.Second
)

// bring reads a profile, and activates the target unless it is as wanted. It waits for another activation, and takes that
// for its own if it brings the same package, as that of a killed deploy does.
func (s Profiles) bring(ctx context.Context, t job.Target, vars shell.Vars) (e record.ProfileRun) {
	p := s.Record.Plan()
	budget := time.Duration(p.Limits.LockAttempts) * p.Limits.LockInterval
	for began := time.Now(); ; {
		before, err := s.ask(ctx, t.Profile, "prepare", nil)
		e = record.ProfileRun{Before: before, Failure: s.Fail(ctx, err)}
		if err != nil || before.Unread != "" || !verdict.CompareProfile(t.Kind, t.Wanted, before).Exists() {
			return e
		}
		run := shell.Vars{"link": before.Link, "number": 1, "seen": 0}
		switch last := before.Run; {
		case last.Busy() && last.Package == t.Wanted:
			s.Log.Line(report.ProfilePhase, "following an activation of the profile "+t.Name+" that is already running")
			run["number"] = last.Number
			s.follow(ctx, t, &e, last.ID, "follow", run)
			if e.After == nil || (e.After.Run.Status == "0" && e.After.Run.Open == vars["open"] && !e.After.OtherScript) {
				return e
			}
			continue // we have not seen what it began with, so a run of our own says more
		case last.Busy():
			s.Log.Meter(report.ProfilePhase, "waiting for another activation of the profile "+t.Name)
		default:
			if run["since"] = ""; last != nil {
				run["number"] = last.Number + 1
			}
			if before.Unproven() && last.Open {
				run["since"] = fmt.Sprint(last.Since.Number, " ", last.Since.System)
			}
			maps.Copy(run, vars)
			maps.Copy(run, s.runInputs(t, before))
			s.Log.Line(report.ProfilePhase, "activating the profile "+t.Name)
			if s.follow(ctx, t, &e, s.ID, "begin", run); e.Started || e.Before.Unread != "" {
				return e
			}
		}
		if time.Since(began) > budget {
			e.Waited = max(budget, time.Second)
			return e
		}
		wait.For(ctx, max(p.Limits.LockInterval, 100*time.Millisecond))
	}
}

// runInputs are the variables of run.sh that bring a profile to the target.
func (s Profiles) runInputs(t job.Target, before host.Profile) shell.Vars {
	p := s.Record.Plan()
	return shell.Vars{
		"id": s.ID, "package": t.Wanted, "chosen": t.Chosen, "seconds": command.Seconds(p.SwitchLimit()), "going_back": goingBack,
		"settle": command.Seconds(p.Settings.SettleTime()), "backup": p.Settings.Backup(), "change": p.ProfileChange(s.ID, t, before).JSON(),
	}
}

// follow runs the verb, and passes on the log until the run has ended. Each exchange takes about a second, so nothing of ours
// stays on the host when the connection ends. The event is left as not started if the run is not that of the deploy id.
func (s Profiles) follow(ctx context.Context, t job.Target, e *record.ProfileRun, id, verb string, vars shell.Vars) {
	began, heard, spoke, seen, failed := time.Now(), time.Now(), time.Now(), 0, false
	for e.Started = true; ; {
		now, err := s.ask(ctx, t.Profile, verb, vars)
		switch {
		case err == nil && now.Unbegun && now.Unread != "":
			e.Started, e.Before.Unread = false, now.Unread
			return
		case err == nil && (now.Unread != "" || now.Run == nil):
			err = message.Quoting("the host has no record of it", cmp.Or(now.Unread, "it is gone"))
		case err == nil && now.Run.ID != id:
			e.Started = false
			return
		}
		if remote.IsLost(err) && time.Since(heard) < s.Record.Plan().Limits.Reconnect && wait.For(ctx, time.Second) {
			s.Log.Meter(report.ProfilePhase, "lost the connection; reconnecting while the activation continues")
			continue
		}
		if e.Failure = s.Fail(ctx, err); err != nil {
			return
		}
		verb, heard, seen = "follow", time.Now(), seen+len(now.Log)
		vars["seen"] = seen
		for _, line := range now.Log {
			if failed = failed || line == goingBack; strings.TrimSpace(line) == "" {
				continue
			}
			spoke = heard
			s.Log.Say(report.Progress{Phase: report.ProfilePhase, Text: line, FromHost: true})
			if !failed {
				e.Log = append(e.Log[max(0, len(e.Log)+1-keptLines):], line)
			}
		}
		if !now.Run.Busy() && !now.More {
			e.After = withoutLog(now)
			return
		}
		// The host keeps the limit for the activation and for the way back, but not for a run that another deploy has begun.
		if limit := s.Record.Plan().SwitchLimit(); limit > 0 && time.Since(began) > 2*limit+grace+s.Record.Plan().Settings.SettleTime() {
			e.Failure = s.Fail(ctx, fmt.Errorf("it is still running after --switch-timeout, supervised by process %d on the host", now.Run.Process))
			return
		}
		if time.Since(spoke) > quiet {
			s.Log.Meter(report.ProfilePhase, fmt.Sprintf("the profile %s is still activating (%v)", t.Name, time.Since(began).Round(time.Second)))
		}
	}
}

func withoutLog(p host.Profile) *host.Profile {
	p.Log = nil
	return &p
}
