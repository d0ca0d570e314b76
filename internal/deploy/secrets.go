package deploy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/journal"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// secrets brings those of a node to its host. It implements [profile.Secrets].
type secrets struct {
	*profile.Work
	// set is nil if the job leaves secrets alone, or if they are unknown.
	set     Placer
	ask     string
	unknown error
	// files is the same set, unless a test has put its own in front of it.
	files *placement.Set
	tools *Tools
	guard *nixos.Guard
	// usersOf is [placement.Settling.UsersOf].
	usersOf func(ctx context.Context, files []string) ([]string, error)
}

func newSecrets(w *profile.Work, t *Tools, guard *nixos.Guard) *secrets {
	s, p := &secrets{Work: w, tools: t, guard: guard}, w.Record.Plan()
	node := p.Node
	switch {
	case p.PlacesSecrets():
	case p.Policy.RestoresSecrets: // the host itself has those that come back
		node.Secrets = nil
	default:
		return s
	}
	set, err := placement.New(node, t.Vault)
	if s.unknown = err; err != nil {
		return s
	}
	s.use(node, set)
	if p.PlacesSecrets() {
		s.ask = set.Ask()
	}
	return s
}

func (s *secrets) use(node nodemap.Node, set *placement.Set) {
	s.files = set
	s.set = set
	if s.tools.Place != nil {
		s.set = s.tools.Place(node, set)
	}
}

func (s *secrets) Ask() string { return s.ask }

// place writes the secrets that are due. The host keeps the old ones, and a rollback brings those back.
func (s *secrets) place(ctx context.Context) {
	if s.Interrupted(ctx) {
		return
	}
	p := s.Record.Plan()
	if p.Secrets.Restores {
		s.notePlaced(ctx, nil, s.restore(ctx, p.ToRun()))
	}
	switch {
	case s.Record.End() != nil:
	case p.Secrets.LiveRollback:
		s.refill(ctx)
	default:
		s.files.Terms.Spared = p.Secrets.Spared
		if names := s.due(false); len(names) > 0 {
			s.notePlaced(ctx, names, s.write(ctx, names, ""))
		}
	}
}

// refill narrows a rollback's set to the missing secrets that it can read, and places those.
func (s *secrets) refill(ctx context.Context) {
	p := s.Record.Plan()
	node := p.Node
	node.Secrets = map[string]nodemap.Secret{}
	values := s.tools.Vault
	var unread record.Unread
	if p.Secrets.Refills {
		for _, name := range p.Secrets.Lost {
			values = s.tools.Vault.Rest()
			secret := p.Node.Secrets[name]
			if _, err := values.Get(secret.Source); err != nil {
				unread = append(unread, name)
			} else {
				node.Secrets[name] = secret
			}
		}
	}
	set, err := placement.New(node, values)
	set.Terms.Refills = true
	s.use(node, set)
	names := set.Due(nil, true)
	if err == nil && len(names) > 0 {
		err = s.write(ctx, names, "")
	}
	if err != nil && !remote.IsLost(err) && ctx.Err() == nil { // which must not keep the host on a bad system
		s.Note("the missing secrets were not placed", err)
		unread = append(unread, names...)
		set.Terms.Spared = names
	} else if len(names) > 0 {
		s.notePlaced(ctx, names, err)
	}
	if len(unread) > 0 {
		s.Record.Add(unread)
	}
}

// failIfStarved ends a rollback that has left units down without their secrets.
func (w *Worker) failIfStarved() {
	if units := w.Record.Secrets().Starved(w.Next()); len(units) > 0 {
		w.Record.Add(units)
	}
}

func (s *secrets) notePlaced(ctx context.Context, names []string, err error) {
	e := record.Placed{Names: names, Failure: s.Fail(ctx, err)}
	if !s.Record.Add(e) && e.Failure.Lost && !e.Failure.Interrupted {
		now, failure := s.Look(ctx)
		s.Record.Add(record.Looked{Why: e.Failure.Text, Old: true, Host: now, Failure: failure})
	}
}

// due are the secrets to write before the wanted system starts, or after that.
func (s *secrets) due(afterwards bool) []string {
	p := s.Record.Plan()
	starts := p.Takes(job.Switch) || p.Takes(job.Reboot)
	return slices.DeleteFunc(s.set.Due(p.Host.Secrets, p.Force), func(name string) bool {
		return afterwards != (starts && p.Node.Secrets[name].AfterActivation)
	})
}

func (s *secrets) write(ctx context.Context, names []string, since string) error {
	return s.Session.Retry(ctx, func() error { return s.set.Place(ctx, s.Session.Remote, names, since) })
}

// placeLate writes the secrets that have waited for the activation.
func (s *secrets) placeLate(ctx context.Context) error {
	names := s.due(true)
	if len(names) == 0 || s.Record.Plan().Secrets.LiveRollback {
		return nil
	}
	err := s.write(ctx, names, s.Record.Plan().Host.Running)
	s.Record.Add(record.Placed{Names: names, Failure: s.Fail(ctx, err)})
	return err
}

// Replace comes before the host has finished booting, since units may wait for their secrets.
func (s *secrets) Replace(ctx context.Context, h host.Host) error {
	if s.set == nil || !s.Record.Plan().PlacesSecrets() {
		return nil
	}
	due := s.set.Due(h.Secrets, false)
	if s.Record.Add(record.Placed{Names: due}); len(due) == 0 {
		return nil
	}
	return s.set.Place(ctx, s.Session.Remote, due, "")
}

// Restart also makes sure that people can still log in: one of the units can be what lets them.
func (s *secrets) Restart(ctx context.Context) {
	how := &placement.Settling{Toplevel: s.Record.Plan().ToBoot(), Failed: s.Record.Last().FailedUnits}
	how.Compares, how.Steady = s.Record.Secrets().RestartReads()
	how.Unsupplied = s.Record.Secrets().Unsupplied()
	how.Stale = s.Record.System().StaleToRestart()
	how.SecondStarts = s.Record.System().SecondStarts()
	var restart verdict.Renewed
	err := ctx.Err()
	if err == nil && s.Record.Phase() == job.Restart && s.Record.Plan().Secrets.Due {
		err = s.placeLate(ctx)
	}
	var guard activate.Run
	if old := s.Record.Plan().Stale.Refuge; old != "" && s.Record.Phase() == job.Restart && err == nil {
		if guard, err = s.guard.ProtectRestarts(ctx, old); err == nil {
			how.Timer = activate.RestartsScript(guard)
		}
	}
	if err == nil {
		restart, err = s.settle(ctx, how)
	}
	// A restart may have ended our tunnel, so the host gets as much time to answer as during a switch.
	if how.Timer != "" && remote.IsLost(err) {
		s.Log.Line(s.Record.Phase().Name, fmt.Sprintf("lost contact with the host; if our restarts have cut it off, its guard undoes them; waiting for up to %v", guard.Window))
	}
	for deadline := time.Now().Add(guard.Window); remote.IsLost(err) && ctx.Err() == nil && time.Now().Before(deadline); {
		restart, err = s.settle(ctx, how)
	}
	goesOn := s.Record.Add(record.Restarted{Renewed: restart, Failure: s.Fail(ctx, err)})
	isKilledRotation := func(run host.Run) bool { return run.State == "waiting" && run.System == restart.After.Running }
	switch {
	case how.Timer != "" && err != nil && (remote.IsLost(err) || ctx.Err() != nil):
		s.guard.Forget() // so that the cleanup doesn't settle it
		s.Record.Add(record.RestartsLeft{})
	case how.Timer != "" && (err != nil || restart.After.WayBack(guard.ID) != nil):
		s.Record.Add(record.LoggedIn{After: record.AfterNewSecrets, Failure: s.guard.ConfirmRestarts(ctx, guard)})
	case goesOn && (len(restart.Restarted) > 0 || slices.ContainsFunc(restart.After.Runs, isKilledRotation)):
		s.Record.Add(record.LoggedIn{After: record.AfterNewSecrets, Failure: s.Login(ctx)})
	}
}

// settle sets late owners and restarts units.
func (s *secrets) settle(ctx context.Context, how *placement.Settling) (restart verdict.Renewed, err error) {
	how.Time, how.OwnService = s.Record.Plan().Settings.SettleTime(), s.Record.Plan().Host.DeployerService
	how.UsersOf = s.usersOf
	set := s.set
	if set == nil { // the job leaves secrets alone, and restarts stale services
		set = new(placement.Set)
	}
	began := time.Now()
	err = s.Session.Retry(ctx, func() (err error) {
		restart, err = set.Settle(ctx, s.Session.Remote, how)
		return err
	})
	if err != nil {
		return restart, err
	}
	p := s.Record.Plan()
	limits, workersTime := p.Containers.Limits, journal.WorkersTime
	if how.Timer != "" { // the test login is still to come
		limits, workersTime = p.Containers.GuardedLimits, min(workersTime, p.Settings.ConfirmTime()/4)
	}
	s.JudgeGuests(ctx, &restart.After, limits)
	if restart.After.JournalHasNews {
		s.JudgeReloads(ctx, &restart.After, workersTime, func() string { return probe.RecentJournal(time.Since(began) + time.Second) })
	}
	return restart, nil
}

func (s *secrets) RestoreScript(old string) string {
	if !s.Record.Secrets().OldKept() {
		return ""
	}
	return s.set.RestoreScript(s.Session.Remote, old)
}

// goBack brings back the old secrets before the host activates its old system, so that units start with them.
func (s *secrets) goBack(ctx context.Context, old string) {
	if s.Record.Secrets().OldKept() {
		s.Note("units of the old system started with new secrets", s.restore(ctx, old))
	}
}

func (s *secrets) restore(ctx context.Context, next string) error {
	return s.Session.Retry(ctx, func() error { return s.set.Restore(ctx, s.Session.Remote, next) })
}

func (s *secrets) tidy(ctx context.Context, back bool) error {
	return s.Session.Retry(ctx, func() error { return s.set.Tidy(ctx, s.Session.Remote, back) })
}

// placeAgain writes the secrets that a reboot has removed, and starts the units that need them.
func (s *secrets) placeAgain(ctx context.Context) error {
	now, err := s.Session.Reread(ctx, remote.Script{Doing: "comparing the secrets", Text: s.ask + probe.Secrets})
	if err != nil {
		return err
	}
	if err := s.write(ctx, s.set.Due(now.Secrets, false), ""); err != nil {
		return err
	}
	if _, err := s.settle(ctx, &placement.Settling{Toplevel: s.Record.Last().Running, Failed: s.Record.Plan().Host.FailedUnits}); err != nil {
		return err
	}
	return s.tidy(ctx, true)
}

// updateClaims records on the host which secrets the map declares, also in a deploy that has changed nothing.
func (s *secrets) updateClaims(ctx context.Context) {
	succeeded := s.Record.End().Verdict.Good()
	isOutdated := s.files != nil && len(s.Record.Plan().Host.SecretFacts.OutdatedClaims) > 0
	if !isOutdated || !succeeded && !s.Record.System().HasStarted() {
		return
	}
	err := s.Session.Retry(ctx, func() error { return s.files.Claim(ctx, s.Session.Remote, succeeded) })
	s.Note("the host could not record which secrets this map declares; the next deploy tries again", err)
}

// cleanUp brings the old secrets back if the host is on its old system, and has the host forget them if all went well.
// Otherwise the host keeps them for the next deploy.
func (s *secrets) cleanUp(ctx context.Context) {
	compare := func() {
		now, err := s.Session.Reread(ctx, remote.Script{Doing: "comparing the secrets", Text: s.ask + probe.Secrets})
		s.Record.Add(record.SecretsCompared{Host: now, Failure: s.Fail(ctx, err)})
	}
	p := s.Record.Plan()
	if s.files != nil && s.Record.End().Verdict.Good() && !p.Nested {
		s.files.Watched = p.Host.SecretFacts.Watched // a run that was killed during its watch has left them
	}
	s.updateClaims(ctx)
	switch s.Record.Secrets().Cleanup() {
	case record.Compare:
		compare()
	case record.Forget:
		terms := &s.files.Terms
		terms.Origin = p.Secrets.NewRecord(time.Now())
		terms.OldSystem = p.Host.Running
		if s.Record.Secrets().KeptForWatch() {
			terms.Watch = s.ID
		}
		if p.Secrets.Restores {
			s.Note("the next rollback restarts the units with the old secrets again", s.tidy(ctx, true))
		} else if err := s.tidy(ctx, false); err != nil {
			kept := record.SecretsKept{Failure: s.Fail(ctx, err), Foreign: placement.Foreign(err)}
			if s.Record.Add(kept) && !kept.Foreign && !terms.KeepsExtra() && len(s.Record.Plan().Node.Secrets) > 0 {
				compare() // the script may have failed before its comparison
			}
		} else if names := p.Secrets.Rotated; len(names) > 0 {
			s.Note("the host could not record the change of its secrets, so a rollback would undo the deploy before it", s.recordRotation(ctx, names))
		}
	case record.PlaceAgain:
		s.Record.Add(record.SecretsPlacedAgain{Failure: s.Fail(ctx, s.placeAgain(ctx))})
	case record.Revert:
		var e record.SecretsRestored
		var restart verdict.Renewed
		err := s.restore(ctx, "")
		if err == nil {
			restart, err = s.settle(ctx, &placement.Settling{Toplevel: s.Record.Last().Running, Failed: p.Host.FailedUnits, SecondStarts: s.Record.System().SecondStarts()})
		}
		if err == nil {
			if e.Restart, err = &restart, s.tidy(ctx, true); placement.Foreign(err) { // the old ones are foreign to this deploy
				err = nil
			}
		}
		e.Failure = s.Fail(ctx, err)
		s.Record.Add(e)
	default:
		s.Record.Add(record.SecretsLeft{})
	}
}
