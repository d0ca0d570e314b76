package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// The oracle accepts true verdicts, and names each kind of false one.
func TestOracle(t *testing.T) {
	const old, next = "system-round-1", "system-round-2"
	before := state{Boot: "a", Runs: old, Boots: old, Profile: old, Secret: "s1", Started: "1 s1", Front: "s1", Dumped: old, Active: true, InPool: true}
	done := state{Boot: "a", Runs: next, Boots: next, Profile: next, Secret: "s2", Started: "2 s2", Front: "s2", Dumped: next, Pooled: next, Active: true, InPool: true}
	overtaken := func(d *deploy) {
		d.struck, d.before.Busy, d.result.Reason = time.Time{}, true, message.Of("an earlier deploy was not confirmed in time")
	}
	power := func(d *deploy) { d.fault.reboots, d.after.Boot, d.after.Secret, d.after.Active = true, "b", "", false }
	// The ways: a host after its reboot, one after a rollback, which keeps its secret, and one that a stop rule has halted.
	booted, returned, halted := done, done, done
	booted.Boot, booted.Booted = "b", next
	returned.Secret, returned.Started, returned.Front = "s1", "2 s1", "s1"
	halted.Boots, halted.Profile = old, old
	in := func(w way, more ...func(*deploy)) func(*deploy) {
		return func(d *deploy) {
			d.way = w
			for _, change := range more {
				change(d)
			}
		}
	}
	stopped := func(d *deploy) { d.struck, d.otherFailed, d.result.Reason = time.Time{}, true, message.Of(stopRule) }
	says := func(reason, meaning, next string) func(*deploy) {
		return func(d *deploy) { d.result.Reason, d.result.Meaning, d.result.Next = message.Of(reason), meaning, next }
	}
	lastResort := func(name string) func(*deploy) {
		return func(d *deploy) {
			d.fault = faults[slices.IndexFunc(faults, func(f fault) bool { return f.name == name })]
			d.after.Boot, d.result.Reason = "b", message.Of("it rebooted as a last resort")
		}
	}
	const oldEntry = "A reboot starts the previous system."
	for _, tt := range []struct {
		verdict verdict.Verdict
		after   state
		but     func(*deploy)
		want    string
	}{
		{verdict.Switched, done, nil, ""},
		{verdict.Switched, done, power, ""},
		{verdict.Switched, booted, nil, "nobody has asked"},
		{verdict.Switched, done, func(d *deploy) { d.after.Boots = old }, "doesn't run and boot"},
		{verdict.Switched, done, func(d *deploy) { d.after.Started = "2 s1" }, "never started"},
		{verdict.Switched, done, func(d *deploy) { d.after.Active = false }, "doesn't run with its secret"},
		{verdict.Switched, done, func(d *deploy) { d.after.Dumped = old }, "without the step"},
		{verdict.Switched, returned, in(rollback, power, func(d *deploy) { d.after.Dumped = old }), "without the step"},
		{verdict.Switched, returned, in(rollback, power, func(d *deploy) { d.after.Dumped, d.before.Boots = old, next }), ""},
		{verdict.Switched, done, func(d *deploy) { d.after.InPool = false }, "out of the pool"},
		{verdict.Switched, done, func(d *deploy) { d.after.Open = true }, "keeps unfinished steps"},
		{verdict.Switched, done, func(d *deploy) { d.fault.fails = true }, "must fail"},
		{verdict.Switched, done, func(d *deploy) { d.after.Front = "s1" }, "the dependent"},
		{verdict.WentBack, before, func(d *deploy) { d.after.Front = "" }, "the dependent"},
		{verdict.RolledBack, before, func(d *deploy) { d.lockedOut = d.claimsToBeBack() }, "nobody can log in"},
		{verdict.Unchanged, done, nil, "was changed"},
		{verdict.Unreachable, before, nil, ""},
		{verdict.Unreachable, before, func(d *deploy) { d.struck = time.Time{} }, "without a fault"},
		{verdict.Unreachable, before, func(d *deploy) { d.after.Boots = "" }, "starts no system"},
		{verdict.BeforeFailed, before, func(d *deploy) { d.after.InPool = false }, "not undone"},
		{verdict.BeforeFailed, before, func(d *deploy) { d.after.InPool, d.result.Reason = false, message.Of("NOT UNDONE") }, ""},
		{verdict.BeforeFailed, before, func(d *deploy) { d.after.Dumped, d.result.HostChanged = next, verdict.No }, "denies it"},
		{verdict.BeforeFailed, before, func(d *deploy) { d.after.Dumped, d.result.HostChanged = next, verdict.Maybe }, ""},
		{verdict.WentBack, before, func(d *deploy) { d.after.Started = "1 s2" }, "old secret"},
		{verdict.Superseded, before, func(d *deploy) { overtaken(d); d.before.Busy = false }, "without a fault"},
		{verdict.Superseded, before, overtaken, ""},
		{verdict.Superseded, before, func(d *deploy) { overtaken(d); d.result.Reason = message.Of("somebody else") }, "without a fault"},
		{verdict.Superseded, done, overtaken, "runs the new"},
		{verdict.RolledBack, done, nil, "runs the new"},
		{verdict.Degraded, before, nil, "doesn't run the new"},
		{verdict.Degraded, done, nil, "nothing has broken it"},
		{verdict.Degraded, done, func(d *deploy) { d.after.Active = false }, ""},
		{verdict.AfterFailed, done, nil, "entry was touched"},
		{verdict.Unfinalized, done, nil, "boots the new"},
		{verdict.Rebooted, before, nil, "has not rebooted"},
		{verdict.Unknown, done, nil, "could be asked"},
		{verdict.Unknown, done, func(d *deploy) { d.fault.blinds = true }, ""},
		{"", done, func(d *deploy) { d.result, d.fault.signal = nil, "KILL" }, ""},
		{"", done, func(d *deploy) { d.result, d.fault.signal = nil, "INT" }, "result is lost"},

		{verdict.Switched, booted, in(reboot), ""},
		{verdict.Switched, done, in(reboot), "has not booted"},
		{verdict.Switched, booted, in(reboot, func(d *deploy) { d.after.Secret = "" }), "with its secret"},
		{verdict.NotRebooted, done, in(reboot), ""},
		{verdict.NotRebooted, booted, in(reboot), "has rebooted"},
		{verdict.Unreachable, before, in(reboot, func(d *deploy) { d.after.Boot = "b" }), "was changed"},
		{verdict.Switched, returned, in(rollback), ""},
		{verdict.Unchanged, returned, in(rollback, func(d *deploy) { d.before = returned }), ""},
		{verdict.Unchanged, done, in(rollback, func(d *deploy) { d.before = returned }), "was changed"},
		{verdict.Switched, done, in(rollback), "with its secret"},
		{verdict.Switched, done, in(rollback, func(d *deploy) { d.before.Secret, d.after.Secret, d.after.Active = "", "", false }), "with its secret"},
		{verdict.Switched, returned, in(rollback, func(d *deploy) { d.before.Kept, d.before.KeptFor = "s0", d.after.Runs }), "with its secret"},
		{verdict.Switched, returned, in(rollback, func(d *deploy) { d.result.Toplevel = old }), "another system"},
		{verdict.Refused, before, in(rollback, func(d *deploy) { d.struck, d.round, d.targets = time.Time{}, noRound, []int{noRound} }), ""},
		{verdict.Switched, returned, in(rollback, func(d *deploy) { d.targets, d.result.Toplevel = []int{7}, d.after.Runs }), "not to one of"},
		{verdict.Refused, before, in(rollback, func(d *deploy) { d.struck = time.Time{} }), "without a fault"},
		{verdict.Unfinalized, halted, in(lockstep, stopped), ""},
		{verdict.Unfinalized, halted, in(lockstep, stopped, func(d *deploy) { d.otherFailed = false }), "without a fault"},
		{verdict.Unfinalized, done, in(lockstep, stopped), "hides"},

		{verdict.Rebooted, before, lastResort("emergency mode until a reboot"), ""},
		{verdict.Rebooted, before, lastResort("emergency mode"), "a rollback could have worked"},
		{verdict.Rebooted, before, in(reboot, lastResort("emergency mode")), "a rollback could have worked"},
		{verdict.Rebooted, done, power, "runs the new"},
		{verdict.Rebooted, booted, in(reboot, power), ""},
		{verdict.Rebooted, booted, in(reboot, power, says("", "The host does not run the new system.", "")), "denies"},
		{verdict.NoLogin, booted, in(reboot), ""},
		{verdict.NoLogin, booted, in(reboot, says("", "The system profile and the boot entry were not touched.", "")), "as before"},
		{verdict.Degraded, booted, in(reboot, says("", oldEntry, "")), "as before"},
		{verdict.Degraded, booted, in(reboot, says("the host boots this system", "A reboot starts the new system.", "")), ""},
		{verdict.Degraded, booted, in(reboot, says("a step failed", "", "Fix these units.")), "names none"},
		{verdict.Degraded, booted, in(reboot, says("shop.service failed", "", "Fix these units.")), ""},
		{verdict.Unfinalized, halted, says("the host boots this system", "", ""), "says that the host boots"},
		{verdict.Unfinalized, halted, says("", "The boot entry is fine.", ""), "doesn't know"},
		{verdict.Switched, done, func(d *deploy) { d.result.Rebooted = true }, "says that the host has rebooted"},
		{verdict.Switched, done, func(d *deploy) { d.result.To = &host.Systems{Running: next, Profile: next, BootEntry: next} }, ""},
		{verdict.Switched, done, func(d *deploy) { d.result.To = &host.Systems{Running: next, Profile: next, BootEntry: old} }, "not as the result shows"},
	} {
		d := &deploy{round: 2, serial: "s2", before: before, after: tt.after, struck: time.Unix(1, 0), result: &report.Result{Verdict: tt.verdict, Time: time.Unix(2, 0)}}
		if tt.but != nil {
			tt.but(d)
		}
		if got := strings.Join(d.judge(), "; "); !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("the oracle says %q, want %q:\n%v", got, tt.want, d)
		}
	}
}

// The oracle names each kind of false verdict about profiles.
func TestOracleOfProfiles(t *testing.T) {
	old, next, half := profile{"p-round-1", "p-round-1"}, profile{"p-round-2", "p-round-2"}, profile{Link: "p-round-2"}
	for _, tt := range []struct {
		node, app verdict.Verdict
		after     profile
		but       func(*deploy)
		want      string
	}{
		{verdict.Switched, verdict.Switched, next, nil, ""},
		{verdict.Switched, verdict.Switched, half, nil, "not linked and active"},
		{verdict.Switched, verdict.Switched, next, func(d *deploy) { d.after.LetsIn = false }, "nobody can log in"},
		{verdict.Switched, verdict.Switched, next, func(d *deploy) { d.after.Runs = "another" }, "something else"},
		{verdict.Switched, verdict.Switched, next, func(d *deploy) { d.fault.fails = true }, "must fail"},
		{verdict.Switched, verdict.Unchanged, next, nil, "was not up to date"},
		{verdict.WentBack, verdict.WentBack, old, nil, ""},
		{verdict.WentBack, verdict.WentBack, profile{Link: old.Link}, nil, "no working old package"},
		{verdict.WentBack, verdict.WentBack, old, func(d *deploy) { d.after.LetsIn = false }, "nobody can log in"},
		{verdict.WentBack, verdict.WentBack, old, func(d *deploy) { d.struck = time.Time{} }, "without a fault"},
		{verdict.Partial, verdict.NotStarted, half, nil, "has changed"},
		{verdict.Unreachable, verdict.NotStarted, old, func(d *deploy) { d.result.HostChanged = verdict.No }, "denies it"},
		{verdict.ActivationFailed, verdict.ActivationFailed, half, nil, ""},
		{verdict.ActivationFailed, verdict.ActivationFailed, half, func(d *deploy) { d.result.Profiles[1].To = &host.Profile{Package: old.Link} }, "not as the result shows"},
		{verdict.Unknown, verdict.Unknown, half, nil, "could be asked"},
		{verdict.Switched, verdict.Switched, next, func(d *deploy) { d.way = plain }, "without profiles has changed one"},
	} {
		d := &deploy{
			way: profiles, round: 2, struck: time.Unix(1, 0),
			before: state{Home: old, App: old, LetsIn: true}, after: state{Home: next, App: tt.after, LetsIn: true},
			result: &report.Result{
				Verdict: tt.node, Time: time.Unix(2, 0),
				Profiles: []report.ProfileResult{{Name: "home", Verdict: verdict.Switched}, {Name: "app", Verdict: tt.app}},
			},
		}
		if tt.but != nil {
			tt.but(d)
		}
		if got := strings.Join(d.judge(), "; "); !strings.Contains(got, tt.want) || (tt.want == "" && got != "") {
			t.Errorf("the oracle says %q, want %q:\n%v", got, tt.want, d)
		}
	}
}

// An abandoned deploy makes the oracle laxer for the next one, so nothing else may pass for one.
func TestAbandoned(t *testing.T) {
	left := &report.Result{Verdict: verdict.Unknown}
	for _, tt := range []struct {
		signal string
		result *report.Result
		want   bool
	}{
		{"KILL", nil, true},
		{"KILL", &report.Result{Verdict: verdict.Switched}, false},
		{"INT", left, true},
		{"INT", nil, false},
		{"INT", &report.Result{Verdict: verdict.NotStarted}, false},
		{"", left, false},
	} {
		if d := (&deploy{fault: fault{signal: tt.signal}, result: tt.result}); d.abandoned() != tt.want {
			t.Errorf("signal %q, result %s: want %t", tt.signal, d.said(), tt.want)
		}
	}
}

func TestStrays(t *testing.T) {
	c := census{
		{"deployer", "secrets", "/root/soak/password-*"}:           4,
		{"h0", "secrets", "/run/deploy-ssh-secrets/.old/password"}: 1,
		{"h0", "secrets", "/run/deploy-ssh/*/test.log"}:            1,
		{"h0", "files", "/run/deploy-ssh/*"}:                       9,
	}
	if got := c.strays(); len(got) != 1 || !strings.Contains(got[0], "test.log") {
		t.Errorf("got %q, want only the log", got)
	}
}

// The soak plays on one real host, and its census finds a leak of each kind.
func TestCensus(t *testing.T) {
	tooltest.Weekly(t)
	rig.Require(t)
	ctx := t.Context()
	s := &soak{hosts: 1, log: t.Output()}
	err := s.stage().Use(ctx, func(r *rig.Rig) error {
		// What a killed copy leaves.
		if _, err := r.Targets[0].Sh(ctx, "mkdir /run/deploy-ssh-copy.$$.killed /run/deploy-ssh-copy.1.running"); err != nil {
			return err
		}
		if err := s.run(ctx, r, io.Discard); err != nil {
			return err
		}
		first, err := takeCensus(ctx, r, kinds)
		if err != nil {
			return err
		}
		if _, err := r.Targets[0].Sh(ctx, `set -e; [ "$(echo /run/deploy-ssh-copy.*)" = /run/deploy-ssh-copy.1.running ]
systemd-run -u leak --service-type=exec sleep 600; mount -t tmpfs leak /mnt; head -c 20M /dev/zero >/run/leak
base64 -w 0 /run/deploy-ssh-secrets/password >/var/leak; logger -f /run/deploy-ssh-secrets/password; journalctl --sync
systemd-run -u port --socket-property=ListenStream=999 true`); err != nil {
			return err
		}
		last, err := takeCensus(ctx, r, kinds)
		leaks := strings.Join(last.leaks(first), "\n")
		for _, want := range []string{"processes: sleep", "sockets: tcp LISTEN", "units: leak.service", "mounts: /mnt", "files: /run/leak", "secrets: /var/leak", "secrets: journal", "memory: "} {
			if !strings.Contains(leaks, want) {
				t.Errorf("the census misses %q:\n%s", want, leaks)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestRollbackTargets(t *testing.T) {
	var h past
	at := func(runs, profile int) state {
		return state{Runs: fmt.Sprint("round-", runs), Profile: fmt.Sprint("round-", profile), Generations: "round-0 round-1 round-2 round-3"}
	}
	good := &report.Result{Verdict: verdict.Switched}
	for _, d := range []*deploy{{way: plain, round: 1}, {way: plain, round: 2}, {way: rollback, round: 1}, {way: plain, round: 3}} {
		d.before, d.result = at(0, 0), good
		h.follow(d)
	}
	if got := h.targets(at(3, 3)); !slices.Equal(got, []int{1}) {
		t.Errorf("after a rollback and a fix: %v", got)
	}
	if got := h.targets(at(1, 3)); !slices.Equal(got, []int{1}) {
		t.Errorf("with a default that doesn't run: %v", got)
	}
	h.follow(&deploy{way: plain, round: 4, result: &report.Result{Verdict: verdict.WentBack}})
	if got := h.targets(at(3, 3)); !slices.Equal(got, []int{3}) {
		t.Errorf("after an automatic rollback: %v", got)
	}
	h.follow(&deploy{way: rollback, round: 3, result: &report.Result{Verdict: verdict.Unchanged}})
	if got := h.targets(at(3, 3)); !slices.Equal(got, []int{1}) {
		t.Errorf("after a rollback that has stayed: %v", got)
	}
}
