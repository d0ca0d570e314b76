package record

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestChanges(t *testing.T) {
	old := on("/old", "/old")
	e := activation(old, on(wanted, wanted))
	if got := Judge(after(nodemap.Node{}, probed(old), e, Over{}), advice.Call{}).Changes; got != nil {
		t.Errorf("a switch that named nothing: %+v", got)
	}
	e.Run.Switch.Changes = verdict.Changes{
		Stopped:   []string{"nginx.service", "gone.service"},
		Started:   []string{"nginx.service", "new.timer", "multi-user.target", "systemd-tmpfiles-resetup.service", "deploy-ssh-20260101T000000-ab-boot.service"},
		Restarted: []string{"sshd.service"}, Reloaded: []string{"dbus.service"}, Secrets: []string{"token"},
	}
	e.Run.Switch.Changes.Started = append(e.Run.Switch.Changes.Started, "var-lib-containers.mount", "var-lib-containers-"+strings.Repeat("7e", 32)+"-userdata-shm.mount")
	want := &report.Changes{
		Restarted: []string{"nginx.service", "sshd.service"}, Reloaded: []string{"dbus.service"},
		Started: []string{"new.timer", "var-lib-containers.mount"}, Stopped: []string{"gone.service"}, Secrets: []string{"token"},
	}
	if diff := cmp.Diff(want, Judge(after(nodemap.Node{}, probed(old), e, Over{}), advice.Call{}).Changes); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// Whoever turns the rollback timer off may be moving sshd to another port, and a reboot would undo that.
func TestAdviceAfterALockOutWithoutATimer(t *testing.T) {
	old := on("/old", "/old")
	e := activation(old, on(wanted, "/old"))
	e.Login.Failure = &cause.Failure{Text: message.Of("Connection refused")}
	r := after(nodemap.Node{}, probed(old), e, Over{})
	r.plan.Settings.Confirm = new(nodemap.Duration)
	got := Judge(r, advice.Call{Verb: "apply", Repeats: true, Retries: true})
	if intended, _, _ := strings.Cut(got.Next, "Otherwise"); got.Verdict != verdict.NoLogin || !strings.Contains(intended, "don't reboot") || len(got.Commands) != 1 {
		t.Errorf("%s: %s %v", got.Verdict, got.Next, got.Commands)
	}
}

func TestEachChangeIsListedOnce(t *testing.T) {
	old := on("/old", "/old")
	old.Secrets = []host.Secret{{Name: "token", State: host.SecretChanged}, {Name: "retired", State: host.SecretExtra}}
	e := activation(old, on(wanted, wanted))
	e.Run.Switch.Changes = verdict.Changes{
		Restarted: []string{"db.service"}, Reloaded: []string{"app.service"}, NotRestarted: []string{"app.service", "getty.service"},
		Stopped: []string{"app.service"}, Started: []string{"deploy-ssh-secrets.service", "wait-for-the-second-disk.service"},
		Secrets: []string{"key"}, RemovedSecrets: []string{"sops"},
	}
	restart := Restarted{Renewed: verdict.Renewed{After: e.Run.Host, Restarted: []verdict.Restarted{{Name: "app.service", After: "active"}, {Name: "db.service", After: "active"}}}}
	r := after(nodemap.Node{}, probed(old), Placed{Names: []string{"token"}}, e, restart, Over{})
	want := &report.Changes{
		Restarted: []string{"app.service", "db.service"}, NotRestarted: []string{"getty.service"}, Started: e.Run.Switch.Changes.Started,
		Secrets: []string{"key", "token"}, RemovedSecrets: []string{"retired", "sops"},
	}
	if diff := cmp.Diff(want, Judge(r, advice.Call{}).Changes); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	r.Add(SecretsKept{Failure: &cause.Failure{}})
	if got := Judge(r, advice.Call{}).Changes.RemovedSecrets; slices.Contains(got, "retired") {
		t.Errorf("a secret that could not be removed is listed: %q", got)
	}
}

func TestChangesFollowTheHost(t *testing.T) {
	old, now := on("/old", "/old"), on(wanted, wanted)
	now.Units = host.Units{
		{Name: "db.service", Restarted: true}, {Name: "on-demand.service", Restarted: true},
		{Name: "skipped.service", Active: "inactive", Skipped: true},
	}
	e := activation(old, now)
	e.Run.Switch.Changes = verdict.Changes{Stopped: []string{"on-demand.service", "skipped.service"}, Started: []string{"skipped.service"}}
	want := &report.Changes{Restarted: []string{"db.service", "on-demand.service"}, Stopped: []string{"skipped.service"}}
	if diff := cmp.Diff(want, Judge(after(nodemap.Node{}, probed(old), e, Over{}), advice.Call{}).Changes); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
