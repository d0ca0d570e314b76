package deploy

import (
	"cmp"
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// recentProbe is how long a probe serves as the baseline of the steps. A unit that fails meanwhile counts against them.
const recentProbe = 10 * time.Second

// watch notes how the host is before the first step of a part.
func (s *stepper) watch(ctx context.Context, part steps.Part) error {
	watching, began := s.Record.Steps().Watching().Part, time.Now()
	if watching == part {
		return nil
	}
	now, started := s.Record.Last(), s.Record.System().HasStarted()
	well := len(now.FailedUnits)+len(now.Restarting) == 0 && now.UnitsUnread == ""
	if !started && !(well && watching == "" && !s.Session.Lost() && time.Since(s.Record.Plan().At) <= recentProbe) {
		var err error
		if now, err = s.Reread(ctx, remote.Script{Doing: "reading the host's units", Text: probe.Failures, Timeout: 2 * time.Minute}); err != nil {
			return err
		}
	}
	watch, repaired := s.Record.Steps().NewWatch(part, now, began)
	if s.Record.Add(watch); !repaired {
		return nil
	}
	return s.Session.Retry(ctx, func() error { return s.deployActor().Remember(ctx) })
}

// readSteady reads the host when the services of the system are steady.
func (s *stepper) readSteady(ctx context.Context, system string) (host.Host, error) {
	settle := s.Record.Plan().Settings.SettleTime()
	text := probe.ObserveSteady(system, settle, time.Since(cmp.Or(s.Record.Steps().Watching().Since, time.Now())))
	return s.Reread(ctx, remote.Script{Doing: "reading the host's units", Text: text, Timeout: 2*time.Minute + settle + probe.LongestRetry})
}

// review reads the host after the last step.
func (s *stepper) review(ctx context.Context) {
	if !s.Record.Plan().Node.NoSystem {
		s.Log.Meter(report.Review, message.Settling)
	}
	var now host.Host
	err := s.watch(ctx, steps.After)
	if err == nil {
		now, err = s.readSteady(ctx, s.Record.Plan().ToBoot())
	}
	if err != nil || s.Record.Add(record.Looked{Why: message.Of(record.AllSucceeded), Host: now}) && s.login(ctx) {
		if s.Record.Add(record.Reviewed{Failure: s.Fail(ctx, cmp.Or(err, ctx.Err()))}) && s.Record.Phase() == job.Review && s.Record.Plan().Work != steps.Nothing {
			s.recheck(ctx)
		}
	}
}

// login reports whether people can still log in, if a step may have locked them out. If they can't, the steps on the host are undone.
func (s *stepper) login(ctx context.Context) bool {
	if !s.Record.Steps().MayLockOut() {
		return true
	}
	login := s.Guard.TestLogin(ctx)
	if due := s.Record.Steps().LockOutUndos(); login.Failure != nil && len(due) > 0 && s.Session.Alive() {
		login = record.GuardedLogin{BeforeUndo: login.Failure, Failure: s.undoWithoutGuard(context.WithoutCancel(ctx), due)}
	}
	return s.Record.Add(login.Event(record.AfterSteps))
}

// undoWithoutGuard undoes steps over the open connection, which may be the last one, and tries another login. That also applies
// after Ctrl-C, which people press when a login hangs.
func (s *stepper) undoWithoutGuard(ctx context.Context, due []nodemap.Step) *cause.Failure {
	printed := s.printed // of a step that has failed
	for _, step := range due {
		s.Log.Line(s.Record.Phase().Name, "no test login succeeded; undoing "+step.Name)
		s.revert(ctx, step)
	}
	s.printed = printed
	return s.Login(ctx)
}
