package nixos

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

type noSecrets struct{ profile.Secrets }

func (noSecrets) RestoreScript(string) string { return "" }

// The fresh login takes its round trips while the host is read.
func TestLoginBesideTheReport(t *testing.T) {
	loggedIn := make(chan struct{})
	fresh := &remotetest.Host{OnScript: func(_ context.Context, _ string, output io.Writer) (int, error) {
		_, err := io.WriteString(output, "confirmed\n")
		return 0, err
	}}
	const newSystem = "/nix/store/00000000000000000000000000000001-new"
	j := job.New(job.Options{}, nodemap.Node{Toplevel: storepath.MustParse(newSystem)}, false)
	w := &profile.Work{Record: record.New(j), Session: &session.Session{}, Log: &report.Log{Send: func(report.Record) {}}, Secrets: noSecrets{}}
	w.Record.Add(record.Probed{Host: &host.Host{State: host.State{Systems: host.Systems{Running: "/old"}}}, At: time.Now()})
	w.Session.Remote = remote.New(&remotetest.Host{
		OnScript: func(_ context.Context, text string, output io.Writer) (int, error) {
			if remotetest.Parse(text).Inputs["action"] != "test" {
				return 0, nil
			}
			_, _ = io.WriteString(output, "unit u\nended yes\nservice-result success\nexit-code exited\nexit-status 0\nsteady yes\n")
			select {
			case <-loggedIn:
			case <-t.Context().Done():
			}
			_, err := io.WriteString(output, "observation follows\nrunning "+newSystem+"\nobserved yes\n")
			return 0, err
		},
		OnLogin: func(context.Context) (remote.Connection, error) {
			close(loggedIn)
			return fresh, nil
		},
	}, remote.Settings{})
	w.Guard = NewGuard(w)
	watchNothing := func(context.Context, string, ...string) host.WatchList { return nil }
	(&System{Work: w, Watch: watchNothing}).Switch(t.Context())
	if w.Record.End() != nil || w.Record.Last().Running != newSystem {
		t.Errorf("the activation ended with %+v on %s", w.Record.End(), w.Record.Last().Running)
	}
}
