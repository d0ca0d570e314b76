package nixos

import (
	"context"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// answerCutOffs returns an [activate.Sink.CutOff] that tries a new login whenever the host believes itself cut off, one at a time.
// The caller must call stop.
func (s *System) answerCutOffs(ctx context.Context, r activate.Run) (cutOff func(evidence string), stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	claims, login := make(chan string), s.Session.Remote
	var worker conc.WaitGroup
	worker.Go(func() {
		for told := false; ; {
			select {
			case <-ctx.Done():
				return
			case evidence := <-claims:
				refused := refusesLogin(ctx, login, r)
				if refused && !told {
					told = true
					s.Log.Line(report.Switch, "the host is cut off, and will try to recover: "+evidence)
				}
			}
			wait.For(ctx, max(r.Confirm/8, time.Second))
		}
	})
	cutOff = func(evidence string) {
		select {
		case claims <- evidence:
		default: // the host repeats its claim
		}
	}
	return cutOff, func() {
		cancel()
		worker.Wait()
	}
}

// refusesLogin tries a new login, and tells the host how that went. A login that nobody has approved here says nothing about the host.
func refusesLogin(ctx context.Context, runner *remote.Runner, r activate.Run) bool {
	err := activate.ProveReachable(ctx, runner, r)
	if err == nil || ctx.Err() != nil {
		return false
	}
	if kind := cause.Of(err).Kind; kind == cause.NoSignature || kind == cause.LoginHeld {
		return false
	}
	_ = activate.ReportRefusal(ctx, runner, r) // without it, the host still has its own evidence
	return true
}
