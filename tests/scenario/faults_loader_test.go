package scenario_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
	"github.com/deploy-ssh/deploy-ssh/tests/toplevels"
)

// The boot entry of each loader is proved, also one that leads elsewhere.
func TestBootLoaders(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w, r := faultsWorld(t)
	web1 := r.Host("web1")
	call := func(args string, code int, words string) func(context.Context, scenario.Result) error {
		return func(ctx context.Context, _ scenario.Result) error {
			out, err := w.Deployer.Run(ctx, "cd "+w.Flake+" && "+w.Program+" "+args)
			if err == nil && (out.Code != code || !strings.Contains(out.Stdout, words)) {
				err = fmt.Errorf("%s: exit code %d, want %d and %q\n%s%s", args, out.Code, code, words, out.Stdout, out.Stderr)
			}
			return err
		}
	}
	// leads checks the system profile and what the loader starts, by the systems' names.
	leads := func(profile, boots string) func(context.Context, scenario.Result) error {
		return func(ctx context.Context, _ scenario.Result) error {
			out, err := web1.Sh(ctx, "readlink -f /nix/var/nix/profiles/system; "+toplevels.BootLoader)
			if err == nil {
				if got := strings.Fields(out); len(got) != 2 || !strings.HasSuffix(got[0], "test-"+profile) || !strings.HasSuffix(got[1], "test-"+boots) {
					err = fmt.Errorf("the profile and the boot loader lead to %q, want %s and %s", got, profile, boots)
				}
			}
			return err
		}
	}
	// spend takes the tries of the entry that would start, as boots that fail do.
	spend := `cd /boot/loader/entries && file=$(sed -n 's/^preferred \(.*\).conf/\1/p' ../loader.conf) && mv "$file"*.conf "$file+0-3.conf"`
	const boot = "--goal boot" // the entry alone, where nothing depends on what runs
	play(t, w, web1, []row{
		{fault: "grub", attribute: "grub", flags: boot, want: verdict.Staged, check: leads("grub", "grub")},
		{fault: "extlinux", attribute: "extlinux", flags: boot, want: verdict.Staged, check: leads("extlinux", "extlinux")},
		{fault: "init script", attribute: "initScript", flags: boot, want: verdict.Staged, check: leads("init-script", "init-script")},

		{fault: "boot counting", attribute: "counting", flags: boot, want: verdict.Staged, check: leads("counting", "counting")},
		{fault: "boot counting, by reboot", attribute: "counting2", flags: "--goal boot --reboot", want: verdict.Switched, check: leads("counting2", "counting2")},
		{fault: "boot counting, no tries left", attribute: "counting2", before: func(ctx context.Context) error {
			_, err := web1.Sh(ctx, spend)
			if err == nil {
				err = web1.Reboot(ctx)
			}
			return err
		}, want: verdict.Unfinalized, code: 1, reason: "+0-3.conf, because every boot of it failed", check: leads("counting2", "counting")},

		// Neither the profile nor what was written of an entry is ever taken back.
		{fault: "loader fails", attribute: "loader-fails", flags: boot, want: verdict.Unfinalized, code: 1, reason: "the boot loader failed: install-boot-loader: cannot write to the boot partition", check: leads("loader-fails", "counting")},
		{fault: "loader writes nothing", attribute: "loader-no-entry", want: verdict.Unfinalized, code: 1, reason: "boots /nix/store/", check: leads("loader-no-entry", "counting")},

		// Where the files can't be read, the host remembers how the loader's run ended.
		// What the loaders before it have left says nothing.
		{fault: "unknown loader", attribute: "external", flags: boot, want: verdict.Staged, note: "could not verify it"},
		{fault: "unknown loader fails", attribute: "externalFails", want: verdict.Unfinalized, code: 1, reason: "Failed to install bootloader", check: call("status .#externalFails", 7, "the last boot loader update failed")},
		{fault: "unknown loader is well again", attribute: "external", want: verdict.Switched, note: "could not verify it", check: call("status .#external", 0, "up to date")},
	})
}
