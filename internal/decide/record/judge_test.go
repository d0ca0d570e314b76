package record

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

const wanted = "/nix/store/00000000000000000000000000000001-new"

// on is a host that runs one system and boots another.
func on(runs, boots string) host.Host {
	h := host.Host{NixOS: true, Systemd: true, Valid: true, Loader: "grub", Tools: map[string]string{"nix-store": "x", "nix-env": "x", "systemd-run": "x"}}
	h.Running, h.Profile, h.BootEntry = runs, boots, boots
	return h
}

// after is the record of a deploy after these events.
func after(node nodemap.Node, events ...Event) *Record {
	node.Toplevel = storepath.MustParse(wanted)
	r := New(job.New(job.Options{}, node, false))
	for _, e := range events {
		r.Add(e)
	}
	return r
}

func probed(h host.Host) Probed { return Probed{Host: &h, At: time.Unix(1, 0)} }

// activation is one that has ended with exit code 0 on a host that is so afterwards.
func activation(from, to host.Host) Activated {
	return Activated{From: from, Run: Run{Seen: true, Host: to, Switch: verdict.Switch{Ended: true, ExitCode: "exited", ExitStatus: "0"}}, Login: &Login{}}
}

// A phase that is left out by mistake can't end well.
func TestNoPhaseProvesADeploy(t *testing.T) {
	old := on("/old", "/old")
	for want, events := range map[verdict.Verdict][]Event{
		verdict.Unknown:     {},
		verdict.Superseded:  {probed(old)},
		verdict.Unfinalized: {probed(old), activation(old, on(wanted, "/old"))},
		verdict.Switched:    {probed(old), activation(old, on(wanted, wanted))},
	} {
		if got := Judge(after(nodemap.Node{}, append(events, Over{})...), advice.Call{}); got.Verdict != want {
			t.Errorf("%s (%s), want %s", got.Verdict, got.Reason.Whole(), want)
		}
	}
}

// One verdict says different things about hosts that were last seen to differ.
func TestMeaningComesFromTheLastReading(t *testing.T) {
	old, lockout := on("/old", "/old"), LoggedIn{Failure: &cause.Failure{Text: message.Of("refused")}}
	for boots, want := range map[string]string{
		"/old": "the previous system.", wanted: "starts the new system.", "/third": "neither the new system nor the previous one.", "": "can't tell which system a reboot starts.",
	} {
		got := Judge(after(nodemap.Node{}, probed(old), activation(old, on(wanted, "/old")), Looked{Host: on(wanted, boots)}, lockout), advice.Call{})
		if got.Verdict != verdict.NoLogin || !strings.HasSuffix(got.Meaning, want) || strings.Contains(got.Next, "reboot it") != (boots == "/old") {
			t.Errorf("a host that boots %q is %s: %s %s", boots, got.Verdict, got.Meaning, got.Next)
		}
	}
}

// A deploy can follow the switch of an earlier one whose deployer is gone. If nobody confirmed that one in time, the result says so.
func TestFollowedSwitchGoesBack(t *testing.T) {
	old := on("/old", "/old")
	e := activation(old, on(wanted, "/old"))
	e.Followed, e.Login.GoesBack = true, true
	if got := after(nodemap.Node{}, probed(old), e).End(); got == nil || got.Verdict != verdict.Superseded || !strings.HasPrefix(got.Reason.Whole(), "an earlier deploy was not confirmed in time") {
		t.Errorf("%+v", got)
	}
}

// A node that a rule keeps from a phase is called unchanged only if nothing has changed its system.
func TestHalted(t *testing.T) {
	old := on("/old", "/old")
	for _, tt := range []struct {
		phase job.Phase
		boots string // after an activation; empty without one
		want  verdict.Verdict
	}{
		{job.Copy, "", verdict.NotStarted},
		{job.Switch, "", verdict.NotStarted},
		{job.Restart, "/old", verdict.Unfinalized},
		{job.Restart, wanted, verdict.Degraded},
		{job.After, "/old", verdict.Unfinalized},
		{job.After, wanted, verdict.AfterFailed},
		{job.Finalize, "/old", verdict.Unfinalized},
		{job.Finalize, wanted, verdict.Switched},
		{job.Reboot, wanted, verdict.NotRebooted},
		{job.AfterReboot, wanted, verdict.Degraded},
		{job.Tidy, wanted, verdict.Switched},
	} {
		r := after(nodemap.Node{}, probed(old))
		if tt.boots != "" {
			r.Add(Began{Phase: job.Switch})
			r.Add(activation(old, on(wanted, tt.boots)))
		}
		for _, e := range []Event{Began{Phase: tt.phase}, Halted("a rule"), Over{}} {
			r.Add(e)
		}
		if got := r.End(); got.Verdict != tt.want || !tt.want.Good() && !strings.HasPrefix(got.Reason.Whole(), "a rule; ") {
			t.Errorf("before %s, booting %q: %s (%s), want %s", tt.phase.Name, tt.boots, got.Verdict, got.Reason.Whole(), tt.want)
		}
	}
}

func TestExecuted(t *testing.T) {
	for _, tt := range []struct {
		event  Executed
		want   verdict.Verdict
		reason string
	}{
		{Executed{Failure: &cause.Failure{Text: message.Of("Broken pipe"), Lost: true}}, verdict.Unknown, "Broken pipe"},
		{Executed{Failure: &cause.Failure{Lost: true}, TimedOut: true, Limit: 2 * time.Second}, verdict.TimedOut, "within 2s"},
		{Executed{Failure: &cause.Failure{Interrupted: true}}, verdict.Unknown, "interrupted"},
		{Executed{Failure: &cause.Failure{Text: message.Of("a password is required"), Class: cause.NotRoot}}, verdict.ElevationRefused, "a password"},
	} {
		if got := after(nodemap.Node{}, tt.event).End(); got.Verdict != tt.want || !strings.Contains(got.Reason.Whole(), tt.reason) {
			t.Errorf("%s (%s), want %s (%s)", got.Verdict, got.Reason.Whole(), tt.want, tt.reason)
		}
	}
}

func TestKilledForMemory(t *testing.T) {
	for _, tt := range []struct {
		reason string
		onHost bool
		want   cause.Kind
	}{
		{"error: builder for 'a.drv' failed due to signal 9 (Killed)", false, cause.DeployerMemory},
		{"error: nix-store was killed by signal 9", true, cause.HostMemory},
		{"error: builder for 'a.drv' failed with exit code 1;\n       > ok: handles signal 9", false, 0},
	} {
		r := after(nodemap.Node{})
		if tt.onHost {
			r.Add(probed(on("/old", "/old")))
		}
		if got := r.Outcome().causeOf(verdict.Decision{Verdict: verdict.BuildFailed, Reason: message.Of(tt.reason)}); got.Kind != tt.want {
			t.Errorf("%q: cause %d, want %d", tt.reason, got.Kind, tt.want)
		}
	}
}

func TestUndoByHandSetsItsVariables(t *testing.T) {
	r := after(nodemap.Node{Name: "web", Host: "web.example"}, Ended{Address: "10.0.0.1"})
	const want = "on the host: export DEPLOY_HOST=10.0.0.1 DEPLOY_NODE=web; pool add $DEPLOY_HOST"
	if got := r.Steps().byHand(nodemap.Step{Undo: nodemap.Command{Script: "pool add $DEPLOY_HOST"}}); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// To undo the steps of a deploy that goes on would return its host to the pool for the switch.
func TestLockedNamesNoStepsOfTheHolder(t *testing.T) {
	h := on("/old", "/old")
	h.OpenSteps, h.Hold = []host.OpenStep{{Name: "drain"}}, &host.Hold{Run: "theirs"}
	node := nodemap.Node{Before: []nodemap.Step{{Name: "drain", Undo: nodemap.Command{Script: "enable"}}}}
	if got := Judge(after(node, probed(h), Waited{InVain: true}, Over{}, StepsLeft{}), advice.Call{}); got.Verdict != verdict.Locked || strings.Contains(strings.Join(got.Notes.Whole(), ""), "by hand") {
		t.Errorf("%s: %q", got.Verdict, got.Notes.Whole())
	}
}

func TestRollbackThatFailsAtAStep(t *testing.T) {
	old := on("/old", "/old")
	old.Chosen, old.Generation, old.Generations = wanted, 5, []host.Generation{{Number: 4, System: wanted}, {Number: 5, System: "/old"}}
	r := New(job.New(job.Options{Rollback: &rollback.Request{}}, nodemap.Node{Name: "n"}, false))
	failed := Stepped{Taken: steps.Taken{Name: "migrate", Part: steps.After}, Failure: &cause.Failure{Text: message.Of("exit status 1")}}
	for _, e := range []Event{probed(old), activation(old, on(wanted, "/old")), failed, Over{}} {
		r.Add(e)
	}
	got := Judge(r, advice.Call{Verb: "rollback", Reaches: true})
	if len(got.Commands) != 1 || got.Commands[0].Line != "deploy-ssh status --on n" || !strings.Contains(got.Next, "revert your change") {
		t.Errorf("%s advises %v and %q", got.Verdict, got.Commands, got.Next)
	}
}

// A time limit doesn't show that the target is bad.
func TestRollbackThatTimesOutIsNotSentFurtherBack(t *testing.T) {
	old := on("/old", "/old")
	old.Chosen, old.Generation, old.Generations = wanted, 5, []host.Generation{{Number: 4, System: wanted}, {Number: 5, System: "/old"}}
	r := New(job.New(job.Options{Rollback: &rollback.Request{}}, nodemap.Node{Name: "n"}, false))
	late := activation(old, on(wanted, "/old"))
	late.Run.Switch.ServiceResult = "timeout"
	for _, e := range []Event{probed(old), late, Over{}} {
		r.Add(e)
	}
	if got := r.End().Verdict; got != verdict.TimedOut || r.Outcome().MayAdviseRollback() {
		t.Errorf("%s; advises another rollback: %t", got, r.Outcome().MayAdviseRollback())
	}
}
