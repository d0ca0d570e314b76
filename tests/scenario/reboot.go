package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Reboot deploys with --reboot to a host with a real boot loader, which must pass the new
// system to the kernel. Then --reboot=needed must not reboot for a change that a switch can make.
//
// Maps: good and other, which have the same kernel. The target must not run good yet.
func Reboot(ctx context.Context, w World) error {
	t := w.Targets[0]
	const bootID = "cat /proc/sys/kernel/random/boot_id"
	before, err := say(ctx, t, bootID)
	if err != nil {
		return err
	}
	got, err := w.Result(ctx, "good", "", t.Node, "--reboot", "--settle-time 0.5s")
	if err != nil {
		return err
	}
	// Our own session may not have noticed the reboot. If so, this fails and the next script logs in again.
	_, _ = t.Run(ctx, "true")
	if err := got.switched(ctx, t); err != nil {
		return err
	}
	after, err := say(ctx, t, bootID)
	if err != nil {
		return err
	}
	if after == before {
		return fmt.Errorf("the host did not reboot: its boot ID is still %s", before)
	}
	cmdline, err := say(ctx, t, "cat /proc/cmdline")
	if err != nil {
		return err
	}
	if want := fmt.Sprintf("init=%s/init", got.Toplevel); !slices.Contains(strings.Fields(cmdline), want) {
		return fmt.Errorf("the kernel's command line lacks %s: %s", want, cmdline)
	}

	err = w.play(ctx, t, []step{
		{what: "a change that needs no reboot", attribute: "other", flags: "--reboot=needed", want: verdict.Switched},
	})
	if err != nil {
		return err
	}
	last, err := say(ctx, t, bootID)
	if err != nil {
		return err
	}
	if last != after {
		return fmt.Errorf("--reboot=needed rebooted the host for a changed file: boot ID %s, before: %s", last, after)
	}
	return nil
}
