package boots

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// These are values of --reboot-timeout. A system on trial has half of it, from the start of systemd, to be logged in to. An idle
// machine needs 10 to 30 seconds for that. A failing system gets less time, because the test waits for its end.
const (
	rebootTimeout  = 2 * time.Minute
	failingTimeout = 90 * time.Second
)

var trialFlags, failingFlags = flagsWith(rebootTimeout), flagsWith(failingTimeout)

func flagsWith(timeout time.Duration) []string {
	return []string{"--reboot", "--trial-boot", "--reboot-timeout", timeout.String(), "--settle-time", "0.5s"}
}

// A trialCase begins and ends with a guest that runs a good system, which is also its default.
type trialCase struct {
	name string
	run  func(*trial)
}

var (
	goodReboot = trialCase{"good reboot", (*trial).goodReboot}

	everyLoader = []trialCase{
		goodReboot,
		{"kernel panic", fails("panic", "Kernel panic - not syncing: VFS")},
		{"failing initrd", fails("no-disk", "stage 1 failed")},
		{"emergency mode", fails("emergency", "emergency mode", "likely cause, seen before the deploy", "/dev/vdz")},
		{"no network", fails("no-network", "", "network-setup.service")},
		{"refused login", fails("no-login", "")},
		{"hang and power cycle", (*trial).hang},
		{"killed deployer", (*trial).killedDeployer},
		{"new loader", (*trial).newLoader},
		{"last resort", (*trial).lastResort},
		{"unbooted fallback", (*trial).unbootedFallback},
		{"unbooted fallback without a deployer", (*trial).unbootedFallbackAlone},
		{"ignored entry", (*trial).ignoredEntry},
		{"lowered limit", (*trial).loweredLimit},
		{"rollback beyond the limit", (*trial).rollbackBeyondLimit},
	}

	// noRoomForFallback needs a separate boot partition.
	noRoomForFallback = trialCase{"no room for the fallback", (*trial).noRoomForFallback}

	// brokenLoader leaves a guest that doesn't start, so it comes last.
	brokenLoader = trialCase{"broken loader", (*trial).brokenLoader}
)

// TestTrialBoots deploys with --trial-boot to machines that really boot, and then reads their state.
func TestTrialBoots(t *testing.T) {
	if os.Getenv("BOOTS") == "" {
		t.Skip("it starts many machines: make boots")
	}
	b, err := newBase(t.Context(), t.TempDir(), os.Stderr)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name  string
		setup setup
		cases []trialCase
	}{
		{"systemd-boot", setup{loader: "systemd-boot", bootFS: "vfat"}, append(slices.Clone(everyLoader),
			trialCase{"switch first", (*trial).switchFirst}, trialCase{"a person's switch", (*trial).personsSwitch}, noRoomForFallback, brokenLoader)},
		{"GRUB", setup{loader: "grub"}, append(slices.Clone(everyLoader), trialCase{"kept upgrade", (*trial).keptUpgrade}, brokenLoader)},
		{"wiped root", setup{loader: "grub", bootFS: "vfat", wiped: true, systemdInitrd: true}, []trialCase{
			goodReboot, {"no network", fails("no-network", "")}, {"full partition", (*trial).fullPartition}, noRoomForFallback,
			{"hanging job in the initrd", (*trial).hangingJob},
			{"own switch", fails("upgrades", "has upgraded itself", "it undid that")}, brokenLoader,
		}},
		{"rescue", setup{loader: "grub"}, rescueCases},
		{"btrfs", setup{loader: "grub", bootFS: "btrfs"}, []trialCase{{"not protected", (*trial).onBtrfs}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			g, err := newGuest(t.Context(), b, tt.setup, t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			// A case may start qemu again, which must then outlive the case.
			power := t.Context()
			g.powerOn(power)
			defer g.powerOff()
			for _, c := range tt.cases {
				t.Run(c.name, func(t *testing.T) {
					tr := &trial{T: t, guest: g, power: power}
					defer tr.report(time.Now())
					tr.begin()
					c.run(tr)
				})
			}
		})
	}
}

// A trial is one case on its guest.
type trial struct {
	*testing.T
	guest *guest
	power context.Context
	// old is the system that the guest ran when the case began.
	old string
	// from is how much the console had then, and seen how much of it expect has checked.
	from, seen int
}

func (t *trial) begin() {
	s := t.state()
	if s.booted != s.running || s.defaultEntry != s.running {
		t.Fatalf("an earlier case has left the guest as %+v", s)
	}
	t.old = s.running
	t.seen = len(t.guest.console())
	t.from = t.seen
}

// report prints a line at once, because the whole test takes minutes.
func (t *trial) report(began time.Time) {
	console := t.guest.console()[t.from:]
	result := "ok"
	if t.Failed() {
		result = "FAILED"
	}
	if t.Failed() || testing.Verbose() {
		t.Logf("the console:\n%s", console)
	}
	fmt.Printf("%-56s %-6s %3.0f s, booted %s\n", t.Name(), result, time.Since(began).Seconds(), strings.Join(t.guest.boots(console), ", "))
}

func (t *trial) state() state {
	t.Helper()
	s, err := t.guest.state(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func (t *trial) sh(script string) string {
	t.Helper()
	out, err := t.guest.sh(t.Context(), script)
	if err != nil {
		t.Fatalf("%s: %v", script, err)
	}
	return out
}

func (t *trial) deploy(verb, system string, flags ...string) outcome {
	t.Helper()
	o, err := t.guest.deploy(t.Context(), verb, system, flags...)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s %s %s: exit code %d\n%s", verb, system, strings.Join(flags, " "), o.code, o.text)
	return o
}

// apply deploys a system, and checks the verdict and the exit code.
func (t *trial) apply(system string, want verdict.Verdict, flags ...string) outcome {
	t.Helper()
	o := t.deploy("apply", system, flags...)
	good := want == verdict.Switched || want == verdict.Unchanged
	if o.Verdict != want || (o.code == 0) != good {
		t.Errorf("deploying %s: expected %s, got %s and exit code %d: %s", system, want, o.Verdict, o.code, o.Reason.Whole())
	}
	return o
}

// expect checks that the guest has started these kernels since the last check, that it is on a system in every
// respect, and that nothing of a trial boot is left.
func (t *trial) expect(system string, boots ...string) {
	t.Helper()
	if left := t.expectSystem(system, boots...); len(left) > 0 {
		t.Errorf("left on the guest:\n%s", strings.Join(left, "\n"))
	}
}

// expectSystem is expect, but returns what is left.
func (t *trial) expectSystem(system string, boots ...string) []string {
	t.Helper()
	s := t.state()
	if s.running != system || s.booted != system || s.profile != system || s.defaultEntry != system {
		t.Errorf("expected the guest on %s, got %+v", system, s)
	}
	t.expectBoots(boots...)
	return s.leftovers
}

func (t *trial) expectBoots(boots ...string) {
	t.Helper()
	console := t.guest.console()
	if got := t.guest.boots(console[t.seen:]); !slices.Equal(got, boots) {
		t.Errorf("expected the boots %q, got %q", boots, got)
	}
	t.seen = len(console)
}

// shows reports whether the console has shown a text during this case.
func (t *trial) shows(text string) bool { return strings.Contains(t.guest.console()[t.from:], text) }

// when calls do once the console shows a text. The returned function ends the watch and waits for do.
func (t *trial) when(text string, do func()) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var watch conc.WaitGroup
	watch.Go(func() {
		if await(ctx, func() bool { return t.shows(text) }) {
			do()
		}
	})
	return func() {
		cancel()
		watch.Wait()
	}
}

// next names a good system that the guest hasn't run in this case or the one before.
func (t *trial) next() string {
	return map[string]string{"first": "second", "second": "third", "third": "fourth", "fourth": "first", "new-loader": "second", "limited": "second"}[t.old]
}

func (t *trial) goodReboot() {
	t.apply(t.next(), verdict.Switched, trialFlags...)
	if !t.shows("the initrd has its secret") {
		t.Error("the initrd has no secret, so this was no trial boot, or its secrets were not added")
	}
	// Every switch does this. The kernel's command line still asks for the timer.
	t.sh("systemctl daemon-reload && systemctl start default.target")
	t.outlastTimer(rebootTimeout)
	t.expect(t.next(), t.next())
}

// outlastTimer waits until a timer of this boot would have elapsed. Only the time shows that nothing reboots the guest, whatever its name.
func (t *trial) outlastTimer(timeout time.Duration) {
	t.sh(fmt.Sprintf(`due=$(($(systemctl show -P UserspaceTimestampMonotonic) / 1000000 + %.0f))
		until read -r up _ </proc/uptime && [ "${up%%.*}" -gt $due ]; do sleep 1; done`, (timeout/2 + 5*time.Second).Seconds()))
}

// fails makes a case for a system that the guest must leave by itself. The console must show a text, which proves
// that the system has failed in the intended way, and the result must name the causes, from the journal or from the plan.
func fails(system, console string, causes ...string) func(*trial) {
	return func(t *trial) {
		o := t.apply(system, verdict.RolledBack, failingFlags...)
		t.expect(t.old, system, t.old)
		if !t.shows(console) {
			t.Errorf("the console doesn't show %q", console)
		}
		said := o.Reason.Whole() + "\n" + strings.Join(o.Notes.Whole(), "\n")
		for _, cause := range causes {
			if !strings.Contains(said, cause) {
				t.Errorf("the result doesn't mention %q: %s", cause, said)
			}
		}
	}
}

func (t *trial) hang() {
	stop := t.when("stage 1 hangs", func() {
		t.guest.powerOff()
		t.guest.powerOn(t.power)
	})
	t.apply("hang", verdict.RolledBack, failingFlags...)
	stop()
	t.expect(t.old, "hang", t.old)
}

// killAtBoot deploys a system, and kills the deployer when its kernel starts.
func (t *trial) killAtBoot(system string, flags []string) {
	t.Helper()
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	stop := t.when("Kernel command line", kill)
	o, err := t.guest.deploy(ctx, "apply", system, flags...)
	stop()
	if err != nil || o.Verdict != "" {
		t.Fatalf("the deploy wasn't killed: %v\n%s", err, o.text)
	}
}

// awaitSecondBoot waits until the guest has left the first boot of this case.
func (t *trial) awaitSecondBoot() {
	t.Helper()
	if !await(t.Context(), func() bool { return len(t.guest.boots(t.guest.console()[t.from:])) > 1 }) {
		t.Fatal("the guest didn't reboot by itself")
	}
}

// killedDeployer boots a good system, to which nobody logs in.
func (t *trial) killedDeployer() {
	t.killAtBoot(t.next(), failingFlags)
	t.awaitSecondBoot()
	t.Logf("the killed run has left:\n%s", strings.Join(t.expectSystem(t.old, t.next(), t.old), "\n"))
	// Each run has its own PID namespace, so the killed one's lock looks like a colleague's, and lasts as long as a reboot may take.
	t.apply(t.old, verdict.Unchanged, "--lock-attempts", "100")
	t.expect(t.old)
}

// switchFirst reboots in a run of its own, when a switch has made the new system the default already.
func (t *trial) switchFirst() {
	t.apply("no-disk", verdict.Switched, "--settle-time", "0.5s")
	t.apply("no-disk", verdict.RolledBack, failingFlags...)
	t.expect(t.old, "no-disk", t.old)

	t.apply(t.next(), verdict.Switched, "--settle-time", "0.5s")
	t.apply(t.next(), verdict.Switched, trialFlags...)
	t.expect(t.next(), t.next())
}

// fullPartition leaves room for a boot entry, but not for a kernel.
func (t *trial) fullPartition() {
	t.sh("fallocate -l $(($(df --output=avail /boot | tail -n 1) - 1024))K /boot/filler")
	t.unprotected("no room")
	t.sh("rm /boot/filler")
}

func (t *trial) onBtrfs() {
	// This is why: GRUB starts the entry for one boot, but can't clear it.
	t.sh(`{ printf '# GRUB Environment Block\nnext_entry=0\n'; tr '\0' '#' </dev/zero; } | head -c 1024 >/boot/grub/grubenv`)
	t.unprotected("GRUB can't clear", "/boot/grub/grubenv:next_entry=0")
}

// unprotected checks a guest that can't have a trial boot for a reason. Nothing but left may be found on it afterwards.
func (t *trial) unprotected(reason string, left ...string) {
	t.Helper()
	if o := t.deploy("plan", t.next(), "--reboot", "--trial-boot"); !strings.Contains(o.text, reason) {
		t.Errorf("the plan doesn't say %q", reason)
	}
	t.apply(t.next(), verdict.Refused, "--reboot", "--trial-boot=required")
	if got := t.expectSystem(t.old); !slices.Equal(got, left) {
		t.Errorf("after the refusal: expected %q on the guest, got %q", left, got)
	}
	if o := t.apply(t.next(), verdict.Switched, trialFlags...); !strings.Contains(o.text, reason) {
		t.Errorf("the deploy doesn't say %q", reason)
	}
	if got := t.expectSystem(t.next(), t.next()); !slices.Equal(got, left) {
		t.Errorf("after the reboot: expected %q on the guest, got %q", left, got)
	}
}
