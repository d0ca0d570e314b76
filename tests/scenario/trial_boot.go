package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// trialLeftovers is a script that prints what a trial boot has left on a host with systemd-boot.
const trialLeftovers = `find /boot -iname '*deploy-ssh*'
find /sys/firmware/efi/efivars -name 'LoaderEntryOneShot-*' -o -name 'LoaderEntryDefault-*'
systemctl list-units --plain --no-legend --state=active,failed '*trial*'`

// bootedSystems is a script that prints the system of each boot in the journal, oldest first.
const bootedSystems = `journalctl -q -o cat _TRANSPORT=kernel | sed -n 's/^Kernel command line:.* init=\([^ ]*\)\/init.*/\1/p'`

// TrialBoot deploys with --trial-boot to a host with systemd-boot. A good system must become the default
// with one reboot. Then the host must leave a system that has no network, without any help.
//
// Maps: good, which the target must not run yet; offline, in which the target has no address.
func TrialBoot(ctx context.Context, w World) error {
	t := w.Targets[0]
	// Without KVM, a host needs more than a minute from the start of systemd to a login. It gets half of this limit.
	const flags = "--reboot --trial-boot=required --reboot-timeout 4m --settle-time 0.5s"
	w.limit = 10 * time.Minute
	boots, err := say(ctx, t, bootedSystems)
	if err != nil {
		return err
	}

	good, err := w.Result(ctx, "good", "", t.Node, flags)
	if err != nil {
		return err
	}
	// Our own session may not have noticed the reboot. If so, this fails and the next script logs in again.
	_, _ = t.Run(ctx, "true")
	if err := good.switched(ctx, t); err != nil {
		return err
	}
	// Every switch does this, and it must not start the timer again.
	if _, err := say(ctx, t, "systemctl daemon-reload && systemctl start default.target"); err != nil {
		return err
	}
	wantBoots := append(strings.Fields(boots), good.Toplevel)
	if err := trialEnded(ctx, t, wantBoots); err != nil {
		return fmt.Errorf("after a good trial boot: %w", err)
	}

	offline, err := w.Result(ctx, "offline", "", t.Node, flags+" --refuse-dangers=false")
	if err != nil {
		return err
	}
	if offline.Verdict != verdict.RolledBack || offline.Code != 1 {
		return fmt.Errorf("a system without a network: %s (%s), exit code %d; want %s, exit code 1\n%s",
			offline.Verdict, offline.Reason.Whole(), offline.Code, verdict.RolledBack, offline.Stderr)
	}
	_, _ = t.Run(ctx, "true")
	if err := trialEnded(ctx, t, append(wantBoots, offline.Toplevel, good.Toplevel)); err != nil {
		return fmt.Errorf("after a trial boot without a network: %w", err)
	}
	return nil
}

// trialEnded checks that a host has booted these systems in its life, that the last one is running and is
// the default, and that nothing of a trial boot is left.
func trialEnded(ctx context.Context, t Target, wantBoots []string) error {
	boots, err := say(ctx, t, bootedSystems)
	if err != nil {
		return err
	}
	if got := strings.Fields(boots); !slices.Equal(got, wantBoots) {
		return fmt.Errorf("the host has booted %v; want %v", got, wantBoots)
	}
	got, err := state(ctx, t)
	if err != nil {
		return err
	}
	if want := fmt.Sprintf("runs %s, boots %[1]s, lists []", wantBoots[len(wantBoots)-1]); got != want {
		return fmt.Errorf("the host %s; want: %s", got, want)
	}
	left, err := say(ctx, t, trialLeftovers)
	if err != nil {
		return err
	}
	if left != "" {
		return fmt.Errorf("left on the host:\n%s", left)
	}
	return nil
}
