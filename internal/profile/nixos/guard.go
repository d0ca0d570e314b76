package nixos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Guard implements [profile.Guard] for all but the switch, whose own script starts the guard.
type Guard struct {
	system System
	// onHost is the guard that has the actions. It counts only while there are some.
	onHost  activate.ActionGuard
	actions []activate.Undoable
	// settled is how many of them a test login has followed.
	settled int
}

// NewGuard returns one that has nothing to undo yet.
func NewGuard(w *profile.Work) *Guard { return &Guard{system: System{Work: w}} }

func (g *Guard) ID() string {
	if len(g.actions) == 0 {
		return ""
	}
	return g.onHost.ID
}

func (g *Guard) Forget() {
	g.actions, g.settled = nil, 0
	g.system.Session.ExpectOutage(0, nil)
}

func (g *Guard) Protect(ctx context.Context, action activate.Undoable) error {
	r := g.system.Record
	hasSomethingToUndo := action.Undo != "" || g.ID() != "" || r.Secrets().GuardMayRestore()
	if !r.Plan().CanHaveGuard() || !hasSomethingToUndo {
		return nil
	}
	state, err := g.give(ctx, action)
	if state == activate.Over {
		state, err = g.giveAgain(ctx)
	}
	if state == activate.Over {
		return errors.New("the host's guard ended as soon as it had started")
	}
	return g.followIfActed(ctx, state, err)
}

// give starts a guard if there is none, and hands it an action.
func (g *Guard) give(ctx context.Context, action activate.Undoable) (state activate.GuardState, err error) {
	s := &g.system
	if g.ID() == "" {
		g.onHost = g.describe()
	}
	g.actions = append(g.actions, action)
	err = s.Session.Retry(ctx, func() (err error) {
		state, err = g.onHost.Give(ctx, s.Session.Remote, len(g.actions), action)
		return err
	})
	if err == nil {
		s.Session.ExpectOutage(g.onHost.Outage(), g.announceOutage)
	}
	return state, err
}

// giveAgain starts another guard with the unsettled actions. The first one has found no evidence while we were silent, and has ended.
func (g *Guard) giveAgain(ctx context.Context) (state activate.GuardState, err error) {
	actions := g.actions[g.settled:]
	g.Forget()
	for i, action := range actions {
		if i < len(actions)-1 {
			action.Command = "" // we are still connected after it
		}
		if state, err = g.give(ctx, action); err != nil {
			break
		}
	}
	return state, err
}

// describe returns a new guard for the system that the host runs now.
func (g *Guard) describe() activate.ActionGuard {
	s := &g.system
	r := g.restartsRun(NewID(), s.Record.Last().Running)
	r.Restore = ""
	if s.Record.Secrets().GuardMayRestore() {
		r.Restore = s.Secrets.RestoreScript(s.Record.Plan().Host.Running)
	}
	return activate.ActionGuard{Run: r, Deploy: s.ID, SecretsSettled: s.Record.Secrets().AreSettled()}
}

// restartsRun describes a guard that belongs to no activation, and returns to the system old.
func (g *Guard) restartsRun(id, old string) activate.Run {
	s := &g.system
	r := s.run(activate.Test, s.Record.Last())
	r.ID, r.Toplevel = id, r.Running
	s.guard(&r, old)
	return r
}

func (g *Guard) announceOutage() {
	g.system.Log.Doing(g.system.shown(), fmt.Sprintf(
		"lost contact with the host; if this deploy has cut it off, its guard steps in after %v; waiting for up to %v", g.onHost.Silence(), g.onHost.Outage()))
}

func (g *Guard) Check(ctx context.Context) error {
	state, err := g.tell(ctx, activate.Report)
	return g.followIfActed(ctx, state, err)
}

func (g *Guard) Settle(ctx context.Context) error {
	state, err := g.tell(ctx, activate.Settle)
	if state == activate.Over {
		g.Forget()
	}
	return g.followIfActed(ctx, state, err)
}

// pass settles the actions so far, and keeps the guard.
func (g *Guard) pass(ctx context.Context) error {
	state, err := g.tell(ctx, activate.Pass)
	if err == nil {
		g.settled = len(g.actions)
	}
	return g.followIfActed(ctx, state, err)
}

// tell gives the guard an order, if there is one. It replaces a lost connection.
func (g *Guard) tell(ctx context.Context, order activate.Order) (state activate.GuardState, err error) {
	if g.ID() == "" {
		return activate.Over, nil
	}
	err = g.system.Session.Retry(ctx, func() (err error) {
		state, err = g.tellOnce(ctx, order)
		return err
	})
	return state, err
}

func (g *Guard) tellOnce(ctx context.Context, order activate.Order) (activate.GuardState, error) {
	states, err := activate.Tell(ctx, g.system.Session.Remote, order, g.ID())
	if err != nil {
		return "", err
	}
	return states[0], nil
}

// TestLogin goes on after an interrupt, because people press Ctrl-C when a login hangs.
func (g *Guard) TestLogin(ctx context.Context) record.GuardedLogin {
	s, patient := &g.system, context.WithoutCancel(ctx)
	failure := s.Login(ctx)
	if g.ID() == "" {
		return record.GuardedLogin{Failure: failure}
	}
	var err error
	if failure != nil && !failure.IsRefusal() {
		// We may have been offline, suspended or interrupted. It is evidence only if it fails again while the host answers.
		if err = g.Check(patient); err == nil {
			failure = s.Login(patient)
		}
	}
	switch {
	case err != nil:
	case failure == nil && s.Record.Steps().MoreFollow():
		err = g.pass(patient)
	case failure == nil:
		err = g.Settle(patient)
	case !failure.IsUnapproved() && g.settled < len(g.actions):
		err = g.undo(patient)
	}
	switch {
	case errors.Is(err, profile.ErrCutOff):
		return record.GuardedLogin{BeforeUndo: cmp.Or(failure, s.Fail(patient, err)), Failure: s.Login(patient)}
	case failure != nil:
		return record.GuardedLogin{Failure: failure}
	}
	return record.GuardedLogin{Unsettled: s.Fail(patient, err)}
}

// undo has the guard act at once. That order goes only over the open connection, because a new one would refute its reason.
func (g *Guard) undo(ctx context.Context) error {
	state, err := g.tellOnce(ctx, activate.Undo)
	if state == activate.Over {
		if _, err = g.giveAgain(ctx); err == nil {
			state, err = g.tellOnce(ctx, activate.Undo)
		}
	}
	if err != nil {
		return cmp.Or(g.Check(ctx), err)
	}
	return g.followIfActed(ctx, state, nil)
}

// followIfActed takes the answer to an order.
func (g *Guard) followIfActed(ctx context.Context, state activate.GuardState, err error) error {
	if hasActed := state == activate.Acted || state == activate.Asking; err != nil || !hasActed {
		return err
	}
	g.system.Log.Doing(g.system.shown(), "waiting for the host's guard, which undoes what has cut the host off")
	if run := g.follow(ctx, g.onHost.Run); !run.Seen {
		return run.Failure
	}
	return profile.ErrCutOff
}

// follow waits for the end of a guard that may act, and adds what it has done to the record.
func (g *Guard) follow(ctx context.Context, r activate.Run) record.Run {
	s := &g.system
	run := s.follow(ctx, r, activate.Return, activate.Sink{})
	if !run.Seen {
		return run
	}
	g.Forget()
	rescue := run.Host.RescueOf(r.ID)
	for _, undone := range s.Record.Steps().UndoneBy(rescue) {
		s.Record.Add(undone)
	}
	s.Record.Add(record.Guarded{Rescue: rescue, Host: run.Host})
	return run
}

// ProtectRestarts returns the guard for our restarts, which returns to the system old. That is the running one if they join the
// guard of earlier steps.
func (g *Guard) ProtectRestarts(ctx context.Context, old string) (activate.Run, error) {
	if g.ID() == "" {
		return g.restartsRun(NewID(), old), nil
	}
	err := g.Protect(ctx, activate.Undoable{Kind: activate.Restarts})
	return g.onHost.Run, err
}

// ConfirmRestarts is the test login that settles that guard. If it fails, this waits for the host's rollback.
func (g *Guard) ConfirmRestarts(ctx context.Context, r activate.Run) *cause.Failure {
	s := &g.system
	answer, err := activate.Confirm(ctx, s.Session.Remote, r)
	if answer == activate.GoesBack {
		err = fmt.Errorf("no new SSH connection succeeded within %v", r.Confirm)
	}
	if err != nil && ctx.Err() == nil {
		s.Log.Doing(s.shown(), "waiting for the host's guard, which undoes the restarts")
		g.follow(ctx, r)
	}
	g.Forget() // unless it has ended, it now needs a later deploy's login
	return s.Fail(ctx, err)
}

// ClearAbandoned settles the guards that dead deploys have left, once their actions have ended and a test login has worked. It
// reports false if that login has failed. The guards then decide by themselves.
func (g *Guard) ClearAbandoned(ctx context.Context, guards []host.Guard) (loginWorks bool, err error) {
	s := &g.system
	var ids []string
	for _, guard := range guards {
		ids = append(ids, guard.ID)
	}
	if s.Record.Plan().Rollback.ForcesUnlock() {
		_, err := activate.Tell(ctx, s.Session.Remote, activate.Stop, ids...)
		if err == nil && slices.ContainsFunc(guards, func(guard host.Guard) bool { return guard.Acts }) {
			s.Record.Add(record.Note("--force-unlock has stopped an earlier deploy's guard in the middle of its undo; check what that has left behind"))
		}
		return true, err
	}
	states, err := activate.Tell(ctx, s.Session.Remote, activate.Report, ids...)
	if i := slices.Index(states, activate.Asking); i >= 0 { // without our login it would go on to undo more
		return true, activate.ProveReachable(ctx, s.Session.Remote, activate.Run{ID: ids[i]})
	}
	if err != nil || slices.Contains(states, activate.Busy) || !slices.Contains(states, activate.Waiting) {
		return true, err
	}
	if s.Login(ctx) != nil {
		return false, nil
	}
	_, err = activate.Tell(ctx, s.Session.Remote, activate.Settle, ids...)
	return true, err
}

// ForgetUndos removes the record of an earlier deploy's guard, so that status no longer tells of it.
func (g *Guard) ForgetUndos(ctx context.Context, id string) {
	_ = activate.ForgetUndos(ctx, g.system.Session.Remote, id) // otherwise the next deploy repeats the note, and tries again
}
