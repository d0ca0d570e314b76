package scenario_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// rolloutFlake has nine hosts, of which five are behind a jump host and one has a switch that
// fails; a node with a frozen sshd, and some that are closed.
const rolloutFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      faults = import ./toplevels/examples-of-faults.nix toplevels;
      system = name: toplevels.mkToplevel { inherit name; };
      slow = toplevels.mkToplevel { name = "slow"; faults.activateSeconds = 4; };
      node = toplevel: name: { inherit name toplevel; host = name; };
      jumped = toplevel: name: node toplevel name // { ssh.options = [ "ProxyJump=gate" ]; };
      closed = port: node first "c${toString port}" // { host = "h1"; ssh.options = [ "Port=${toString port}" ]; };
      first = system "first";
      second = system "second";
      third = system "third";
      fourth = system "fourth";
    in {
      inherit first;
      all = map (jumped second) [ "j1" "j2" ] ++ map (jumped first) [ "j3" "j4" "j5" ]
        ++ [ (closed 1) (node first "silent" // { host = "gate"; ssh.options = [ "Port=2222" ]; }) (node second "h1") (node faults.activate-fails "fails") (closed 2) ]
        ++ map (node first) [ "h2" "h3" ] ++ [ (closed 3) (closed 4) ];
      five = [
        (node (system "good") "good" // { host = "h1"; }) (node faults.unit-fails "failing" // { host = "h2"; }) (closed 1)
        (node first "changed" // { host = "j5"; }) (node first "already" // { host = "h3"; })
      ];
      canary = [ (node faults.activate-fails "fails") ] ++ map (node third) [ "h1" "h2" ];
      three = map (node fourth) [ "h1" "h2" "h3" ];
      waiting = [ (node slow "h1") (node third "h2") (node third "h3") ];
    };
}
`

// rolloutWorld is the rig of all tests of a rollout.
type rolloutWorld struct {
	*rig.Rig
}

// call runs the program and returns its records.
func (w rolloutWorld) call(t *testing.T, command string) ([]report.Record, string, int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	result, err := w.Deployer.Run(ctx, rig.Cmd{Args: []string{"/bin/bash", "-c", command + " --json"}, Dir: rigworld.Flake})
	if err != nil {
		t.Fatal(err)
	}
	var records []report.Record
	for line := range strings.Lines(result.Stdout) {
		var record report.Record
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			t.Fatalf("%q: %v\n%s", line, err, result.Stderr)
		}
		records = append(records, record)
	}
	return records, result.Stderr, result.Code
}

// outcomes are the results among records, as "node verdict", in their order.
func outcomes(records []report.Record) (words []string, by map[string]report.Result) {
	by = map[string]report.Result{}
	for _, r := range records {
		if r.Result != nil {
			words = append(words, r.Result.Node+" "+string(r.Result.Verdict))
			by[r.Result.Node] = *r.Result
		}
	}
	return words, by
}

func TestRollout(t *testing.T) {
	tooltest.Weekly(t) // CI runs it with the race detector
	t.Parallel()
	names := strings.Fields("h1 h2 h3 j1 j2 j3 j4 j5 fails")
	targets := []rig.Target{{Name: "gate", SSHConfig: "MaxStartups 2\nLogLevel VERBOSE\n"}}
	for _, name := range names {
		targets = append(targets, rigworld.Target(name, 22))
	}
	r, _ := rigworld.Start(t, rig.Config{Targets: targets}, rolloutFlake)
	w := rolloutWorld{r}
	t.Run("the rest", w.theRest)
	t.Run("five outcomes", w.fiveOutcomes)
	t.Run("canary", w.canary)
	t.Run("lockstep", w.lockstep)
	t.Run("interrupted pause", w.interruptedPause)
	t.Run("looked at again", w.lookedAtAgain)
}

// A jump host that lets in two at once, a host that never answers, one whose switch
// fails and some that are closed: the others are deployed all the same.
func (w rolloutWorld) theRest(t *testing.T) {
	ctx := t.Context()
	if _, err := w.Host("gate").Sh(ctx, "/usr/sbin/sshd -p 2222 -o PidFile=/run/silent.pid && await '[ -s /run/silent.pid ]' && kill -STOP $(cat /run/silent.pid)"); err != nil {
		t.Fatal(err)
	}
	records, errs, code := w.call(t, "deploy-ssh .#all -p 6 --settle-time 0s --connect-timeout 15s")
	want := strings.Split("j1 switched,j2 switched,j3 unchanged,j4 unchanged,j5 unchanged,c1 unreachable,silent unreachable,"+
		"h1 switched,fails activation-failed,c2 unreachable,h2 unchanged,h3 unchanged,c3 unreachable,c4 unreachable", ",")
	got, by := outcomes(records)
	if !slices.Equal(got, want) || code != verdict.ExitFailed {
		t.Errorf("exit code %d, results\n%q, want\n%q\n%s", code, got, want, errs)
		for _, result := range by {
			if !result.Verdict.Good() {
				t.Logf("%s: %s", result.Node, result.Reason.Whole())
			}
		}
	}
	// Without a refusal this would not have tested the retries.
	if n, err := w.Host("gate").Sh(ctx, "journalctl --sync; journalctl -u ssh -o cat | grep -c -e MaxStartups -e 'drop connection'"); err != nil {
		t.Errorf("the jump host has refused nobody: %s, %v", n, err)
	}
	last := records[len(records)-1].Summary
	if last == nil || len(last.FailedBy) != 2 || fmt.Sprint(last.FailedBy[0]) != "{unreachable [c1 silent c2 c3 c4]}" {
		t.Errorf("the summary is %+v", last)
	}
	// And for people: one paragraph names all whose port is closed, and one the silent host.
	out, err := w.Deployer.Run(ctx, rig.Cmd{Args: []string{"deploy-ssh", "report"}, Dir: rigworld.Flake})
	if err != nil || strings.Count(out.Stdout, "unreachable (host not changed)") < 2 || !strings.Contains(out.Stdout, "\nsilent  unreachable (host not changed)") || !strings.Contains(out.Stdout, "8 of 14 nodes succeeded") {
		t.Errorf("%v\n%s\n%s", err, out.Stdout, out.Stderr)
	}
}

// When the canary fails, no other node is even contacted.
func (w rolloutWorld) canary(t *testing.T) {
	ctx := t.Context()
	since, err := w.Host("h2").Sh(ctx, "date +%s.%N")
	if err != nil {
		t.Fatal(err)
	}
	records, errs, code := w.call(t, "deploy-ssh .#canary --canary 1 -p 3 --settle-time 0s")
	got, by := outcomes(records)
	if want := []string{"fails activation-failed", "h1 not-started", "h2 not-started"}; !slices.Equal(got, want) || code != verdict.ExitFailed {
		t.Errorf("exit code %d, results %q, want %q\n%s", code, got, want, errs)
	}
	if reason := by["h2"].Reason; reason.Whole() != "--canary 1: the canary fails has failed" {
		t.Errorf("h2: %q", reason.Whole())
	}
	if n, err := w.Host("h2").Sh(ctx, "journalctl --sync; journalctl -u ssh --since @"+strings.TrimSpace(since)+" -o cat | grep -c 'Accepted publickey'; true"); err != nil || strings.TrimSpace(n) != "0" {
		t.Errorf("h2 saw %s logins, %v", n, err)
	}
}

// In lockstep no node begins a phase before all nodes have ended the previous one.
func (w rolloutWorld) lockstep(t *testing.T) {
	records, errs, code := w.call(t, "deploy-ssh .#three --strategy lockstep -p 2 --settle-time 0s")
	got, _ := outcomes(records)
	if code != verdict.ExitGood || len(got) != 3 {
		t.Fatalf("exit code %d, results %q\n%s", code, got, errs)
	}
	phases := []report.PhaseName{report.Connect, report.Probe, report.Copy, report.Switch, report.Finalize}
	ended := map[report.PhaseName]int{}
	for _, r := range records {
		if r.Phase == nil || r.Phase.Node == "" {
			continue
		}
		for _, before := range phases[:slices.Index(phases, r.Phase.Name)] {
			if ended[before] != 3 {
				t.Errorf("%s of %s while %s was over on %d of 3 nodes", r.Phase.Name, r.Phase.Node, before, ended[before])
			}
		}
		ended[r.Phase.Name]++
	}
	if ended[report.Finalize] != 3 {
		t.Errorf("phases that ended: %v", ended)
	}
}

// A probe that is too old when the node's turn comes is repeated on the same connection, or
// on a new one where that is lost.
func (w rolloutWorld) lookedAtAgain(t *testing.T) {
	ctx := t.Context()
	killed := make(chan error, 1)
	go func() {
		// h3 has been probed, and h1's activation goes on.
		_, err := w.Deployer.Sh(ctx, `await 'pid=$(pgrep -f "ssh -F .*ControlMaster=yes .* h3$") && [ -S "$(dirname "$(tr "\0" "\n" </proc/$pid/cmdline | sed -n 3p)")/ctl" ]' &&
  sleep 1 && pkill -f 'ssh -F .*ControlMaster=yes .* h3$'`)
		killed <- err
	}()
	since, err := w.Host("h2").Sh(ctx, "date +%s.%N")
	if err != nil {
		t.Fatal(err)
	}
	records, errs, code := w.call(t, "deploy-ssh .#waiting --probe-age 1s --settle-time 0s")
	if err := <-killed; err != nil {
		t.Fatal(err)
	}
	got, by := outcomes(records)
	if want := []string{"h1 switched", "h2 switched", "h3 switched"}; !slices.Equal(got, want) || code != verdict.ExitGood {
		t.Fatalf("exit code %d, results %q, want %q (h3: %s)\n%s", code, got, want, by["h3"].Reason.Whole(), errs)
	}
	if notes := strings.Join(by["h2"].Notes.Whole(), "\n"); !strings.Contains(notes, "probed again: the first probe was") || strings.Contains(notes, "lost") {
		t.Errorf("h2: %q", notes)
	}
	if notes := strings.Join(by["h3"].Notes.Whole(), "\n"); !strings.Contains(notes, "lost the connection and reconnected") {
		t.Errorf("h3: %q", notes)
	}
	// One for everything, and the fresh login after the activation.
	if n, err := w.Host("h2").Sh(ctx, "journalctl --sync; journalctl -u ssh --since @"+strings.TrimSpace(since)+" -o cat | grep -c 'Accepted publickey'; true"); err != nil || strings.TrimSpace(n) != "2" {
		t.Errorf("h2 saw %s logins, want 2; %v", n, err)
	}
	// What was done before a node's turn appears in its turn. That includes the copy.
	turn := ""
	for _, r := range records {
		switch {
		case r.Phase != nil && r.Phase.Node == "h2" && r.Phase.Name == report.Copy:
			if began := r.Phase.Time.Add(-time.Duration(r.Phase.Seconds * float64(time.Second))); r.Phase.Copied == nil || !began.Before(by["h1"].Time) {
				t.Errorf("the copy to h2 began at %v and h1 ended at %v: %+v", began, by["h1"].Time, r.Phase)
			}
		case r.Announce != nil:
			turn = r.Announce.Node
		case r.Phase != nil && r.Phase.Node != "" && r.Phase.Node != turn:
			t.Errorf("%s of %s in the turn of %s", r.Phase.Name, r.Phase.Node, turn)
		}
	}
}

// A pause is named, and an interrupt ends it.
func (w rolloutWorld) interruptedPause(t *testing.T) {
	out, err := w.Deployer.Run(t.Context(), rig.Cmd{Args: []string{"/bin/bash", "-c", `env --default-signal=INT deploy-ssh .#three --pause 1h --settle-time 0s >/root/paused 2>&1 &
await 'grep "1h0m0s before h2" /root/paused'
kill -INT $!; wait $!; code=$?; cat /root/paused; exit $code`}, Dir: rigworld.Flake})
	if err != nil {
		t.Fatal(err)
	}
	if out.Code != verdict.ExitInterrupted || !strings.Contains(out.Stdout, "(--pause)") || !strings.Contains(out.Stdout, "\nh2, h3  not-started ") {
		t.Errorf("exit code %d\n%s", out.Code, out.Stdout)
	}
}
