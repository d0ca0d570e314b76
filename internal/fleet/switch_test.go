package fleet

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// A deploy can follow the switch of an earlier one whose deployer is gone. If nobody confirmed that
// one in time, the result says so.
func TestFollowedSwitchGoesBack(t *testing.T) {
	fresh := &remotetest.Host{OnScript: func(_ context.Context, _ string, output io.Writer) (int, error) {
		_, err := io.WriteString(output, "back\n")
		return 0, err
	}}
	d := &deployment{access: access{fleet: &Fleet{Emit: func(report.Record) {}}, node: nodemap.Node{Toplevel: storepath.MustParse(newSystem)}}}
	d.remote = remote.New(&remotetest.Host{OnLogin: func(context.Context) (remote.Connection, error) { return fresh, nil }}, remote.Settings{})
	o := activate.Outcome{Seen: true, Host: host.New()}
	o.Host.Running = newSystem
	r := activate.Run{ID: "earlier", Attach: true}
	login := d.newLogin(t.Context(), r)
	defer login.close()
	got := d.confirm(t.Context(), r, o, host.New(), verdict.Decision{Verdict: verdict.Switched}, login)
	if got.Verdict != verdict.Superseded || !strings.HasPrefix(got.Reason, "nobody confirmed an earlier deploy in time") {
		t.Errorf("%s: %s", got.Verdict, got.Reason)
	}
}

// The fresh login takes its round trips while the host is read.
func TestLoginBesideTheReport(t *testing.T) {
	loggedIn := make(chan struct{})
	fresh := &remotetest.Host{OnScript: func(_ context.Context, _ string, output io.Writer) (int, error) {
		_, err := io.WriteString(output, "confirmed\n")
		return 0, err
	}}
	d := &deployment{access: access{fleet: &Fleet{Emit: func(report.Record) {}}, node: nodemap.Node{Toplevel: storepath.MustParse(newSystem)}, host: host.New()}}
	d.host.Running = "/old"
	d.remote = remote.New(&remotetest.Host{
		OnScript: func(_ context.Context, text string, output io.Writer) (int, error) {
			if !strings.Contains(text, "action='test'") {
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
	if got := d.activate(t.Context()); got.end != nil {
		t.Errorf("the activation ended with %+v", got.end)
	}
}

func TestWentBackIsNewsUntilTheNextActivation(t *testing.T) {
	d := &deployment{}
	d.host.Running = "/old"
	d.host.Runs = []host.Run{{ID: "1", Name: "test", State: "ended", System: "/new"}, {ID: "1", Name: "back", State: "ended", System: "/old"}}
	if notes := d.wentBackNote(); len(notes) != 1 {
		t.Errorf("right after the host went back: %q", notes)
	}
	d.host.Runs = append(d.host.Runs, host.Run{ID: "2", Name: "test", State: "ended", System: "/old"})
	if notes := d.wentBackNote(); notes != nil {
		t.Errorf("after a later deploy: %q", notes)
	}
}
