package scenario_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
)

func TestGoals(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w, r := faultsWorld(t)
	web1 := r.Host("web1")
	runsBoots := func(runs, boots string) func(context.Context, scenario.Result) error {
		return func(ctx context.Context, got scenario.Result) error {
			out, err := web1.Sh(ctx, "readlink -f /run/current-system; "+scenario.BootEntry)
			if err != nil {
				return err
			}
			lines := strings.Fields(out)
			if len(lines) != 2 || !strings.HasSuffix(lines[0], runs) || !strings.HasSuffix(lines[1], boots) {
				return fmt.Errorf("runs and boots %q, want %q and %q", lines, runs, boots)
			}
			return nil
		}
	}
	play(t, w, web1, []row{
		{fault: "goal build", attribute: "good", flags: "--goal build", want: verdict.Staged, stays: true},
		{fault: "goal dry-activate", attribute: "other", flags: "--goal dry-activate", want: verdict.Staged, stays: true, check: func(_ context.Context, got scenario.Result) error {
			if log := strings.Join(got.HostLines, "\n"); !strings.Contains(log, "would activate the configuration...") {
				return fmt.Errorf("the dry run does not say what it would do:\n%s", log)
			}
			return nil
		}},
		{fault: "goal test", attribute: "other", flags: "--goal test", want: verdict.Staged, check: runsBoots("test-other", "test-first")},
		{fault: "goal test again", attribute: "other", flags: "--goal test", want: verdict.Unchanged, stays: true},
		{fault: "goal boot", attribute: "good", flags: "--goal boot", want: verdict.Staged, check: runsBoots("test-other", "test-good")},
		{fault: "goal boot again", attribute: "good", flags: "--goal boot", want: verdict.Unchanged, stays: true},
		{fault: "a reboot that is refused", attribute: "good", flags: "--goal boot --reboot", before: on(web1, "systemctl mask --runtime reboot.target"), after: on(web1, "systemctl unmask --runtime reboot.target"),
			want: verdict.NotRebooted, code: 1, reason: "rebooting the host: ", check: runsBoots("test-other", "test-good")},
		{fault: "goal boot and reboot", attribute: "good", flags: "--goal boot --reboot", want: verdict.Switched, check: runsBoots("test-good", "test-good")},
		{fault: "switch and reboot, pre-switch check skipped", attribute: "check-fails", flags: "--goal switch --reboot --no-check", want: verdict.Switched, check: runsBoots("check-fails", "check-fails")},
		{fault: "init interface changed", attribute: "interface-changed", want: verdict.Refused, code: 1, reason: "init interface", stays: true},
		{fault: "init interface changed, by reboot", attribute: "interface-changed", flags: "--reboot=needed", want: verdict.Switched, check: runsBoots("interface-changed", "interface-changed")},
	})
}

// Other users than root: those who log in with sudo, and those who are there during the switch.
// Any of them can break his own units; the deploy notes it and goes on.
// The scenario Elevation has what goes well and what a user may not do.
func TestFaultsOfUsers(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	w, r := faultsWorld(t)
	web1 := r.Host("web1")
	sh := func(script string) func(context.Context) error { return on(web1, script) }
	as := func(user string) string { return "DEPLOY_SSH_USER=" + user }
	if _, err := web1.Sh(t.Context(), `for user in sudoer plain asked; do
  useradd -m -s /bin/bash $user && mkdir -p /home/$user/.ssh && cp /root/.ssh/authorized_keys /home/$user/.ssh/ && chown -R $user /home/$user/.ssh && chmod 700 /home/$user/.ssh
done
echo 'sudoer ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/sudoer
echo 'asked ALL=(ALL) ALL' >/etc/sudoers.d/asked; chmod 440 /etc/sudoers.d/*`); err != nil {
		t.Fatal(err)
	}
	login := on(r.Deployer, "(ssh -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -p 2201 plain@web1 sleep 1000 >/dev/null 2>&1 </dev/null &)")
	// logind ends the previous row's user ten seconds after the logout. During a switch, that would cause a second try.
	loginAlone := func(ctx context.Context) error {
		if err := login(ctx); err != nil {
			return err
		}
		return sh("await '! loginctl show-user sudoer'; await 'pgrep -u plain sleep'")(ctx)
	}
	const crash = "u=user@$(id -u plain).service; await \"systemctl is-active $u\"; systemctl kill --kill-whom=main -s KILL $u; " +
		"await \"systemctl is-failed $u\""
	play(t, w, web1, []row{
		{fault: "sudo that asks for a password", attribute: "elevated.sudo", env: as("asked"), want: verdict.ElevationRefused, code: 1, reason: "password is required", stays: true},
		{fault: "sudo is missing", attribute: "elevated.sudo", env: as("sudoer"), before: sh("mv /usr/bin/sudo /usr/bin/sudo.kept"), after: sh("mv /usr/bin/sudo.kept /usr/bin/sudo"),
			want: verdict.ElevationRefused, code: 1, reason: "sudo", stays: true},
		{fault: "a user logs out during the switch, and the login shell is foreign", attribute: "elevated.sudo", env: as("sudoer"), before: func(ctx context.Context) error {
			err := login(ctx)
			if err == nil {
				_, err = web1.Sh(ctx, "usermod -s /usr/bin/fish sudoer; await 'pgrep -u plain sleep' && systemctl stop user@$(id -u plain).service")
			}
			return err
		}, at: "trying once more in 12 s", during: sh("pkill -u plain sleep"), want: verdict.Switched, check: func(_ context.Context, got scenario.Result) error {
			if log := strings.Join(got.HostLines, "\n"); !strings.Contains(log, "trying once more in 12 s") {
				return fmt.Errorf("the user's activation did not fail at first:\n%s", log)
			}
			return nil
		}},
		{fault: "a user's systemd crashes after the activation", attribute: "good", flags: "--settle-time 6s", before: loginAlone, at: "^restarting sysinit-reactivation", during: on(web1, "sleep 2; "+crash),
			want: verdict.Switched, note: "user@"},
		{fault: "a user's systemd has crashed, and he is logged in", attribute: "other", want: verdict.Switched, note: "systemd instance is not running: plain"},
	})
}

// A host that is a container: its switch has a run time limit, its boot is its
// manager's, and where its boot entry fails the hint names the tool for it.
func TestContainer(t *testing.T) {
	t.Parallel()
	w, r := faultsWorldOf(t, "first", func(target *rig.Target) { target.Container = true })
	web1 := r.Host("web1")
	limited := func(ctx context.Context) error {
		out, err := web1.Sh(ctx, "systemctl show -P RuntimeMaxUSec 'deploy-ssh-*-test.service'")
		if err == nil && strings.TrimSpace(out) != "15min" {
			err = fmt.Errorf("the switch has the run time limit %q, want 15min", out)
		}
		return err
	}
	// Its manager starts what the profile leads to.
	whole := on(web1, "[ $(readlink -f /run/current-system) = $(readlink -f /nix/var/nix/profiles/system) ]")
	play(t, w, web1, []row{
		{fault: "container without a boot loader", attribute: "contained", at: "takes its time: 1", during: limited, want: verdict.Switched, flags: "--goal switch", check: func(ctx context.Context, _ scenario.Result) error { return whole(ctx) }},
		{fault: "container without a boot loader, again", attribute: "contained", flags: "--goal switch", want: verdict.Unchanged},
		{fault: "container's boot loader fails", attribute: "loader-fails", flags: "--goal boot", want: verdict.Unfinalized, code: 1, check: func(_ context.Context, got scenario.Result) error {
			if !strings.Contains(got.Next, "tf-incus") {
				return fmt.Errorf("the hint is %q, want one that names tf-incus", got.Next)
			}
			return nil
		}},
	})
}

// Rollback and status, through the program as a person calls it.
func TestRollbackAndStatus(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w, r := faultsWorld(t)
	web1 := r.Host("web1")
	ctx := t.Context()
	call := func(args string, want int) string {
		t.Helper()
		out, err := w.Deployer.Run(ctx, "cd "+w.Flake+" && "+w.Program+" "+args)
		if err != nil {
			t.Fatal(err)
		}
		if out.Code != want {
			t.Fatalf("%s: exit code %d, want %d\n%s%s", args, out.Code, want, out.Stdout, out.Stderr)
		}
		return out.Stdout + out.Stderr
	}
	has := func(text string, words ...string) {
		t.Helper()
		for _, word := range words {
			if !strings.Contains(text, word) {
				t.Errorf("%q is missing in:\n%s", word, text)
			}
		}
	}
	is := func(want string) {
		t.Helper()
		out, err := web1.Sh(ctx, `r=$(readlink -f /run/current-system); b=$(`+scenario.BootEntry+`); echo "${r##*test-} ${b##*test-} $(readlink /nix/var/nix/profiles/system)"`)
		if err != nil || strings.TrimSpace(out) != want {
			t.Errorf("the host runs, boots and has the profile %q (%v), want %q", strings.TrimSpace(out), err, want)
		}
	}
	call("rollback .#good", 1) // there is nothing before the first generation
	is("first first system-1-link")
	call(".#good --settle-time 0s", 0)
	is("good good system-2-link")
	has(call("status .#good", 0), "web1  up to date  2", "1 node up to date")
	has(call("status .#other", 5), "web1  outdated  2", "0 of 1 node up to date, 1 outdated")
	has(call("status .#other -v", 5), "drift: runs another system", "drift: boots another system")
	has(call("rollback .#good --settle-time 0s", 0), "web1: rolling back", "2 → 1", "rolled back")
	is("first first system-1-link")
	if listed := call("generations .#good", 0); !regexp.MustCompile(`\n1 +20\d\d-.* - +runs and boots\n2 +20\d\d-.* root +rolled back from\n`).MatchString(listed) {
		t.Errorf("after a rollback:\n%s", listed)
	}
	has(call("generations .#good --json", 0), `"profiles":[{"name":"system","generations":[{"number":1,`, `"deployed":{"user":"root"`)
	has(call("rollback .#good --to 2 --settle-time 0s", 0), "1 → 2")
	is("good good system-2-link")
	has(call("rollback .#good --to 9 --settle-time 0s", 1), "no generation 9")
	// After an unfinished switch, back means the system that the profile leads to.
	call(".#unit-fails --settle-time 0s", 4)
	is("unit-fails good system-2-link")
	has(call("status .#unit-fails --no-eval -v", 7), "web1  broken", "boots another system", "failed units: fault.service", "the activation failed (exit code 4)")
	has(call("generations .#good", 0), "root  boots (rollback target)\n", "runs a system that has no generation")
	call("rollback .#good --settle-time 0s", 0)
	is("good good system-2-link")
	call("rollback .#good --goal push", 2)
	// The output doesn't promise what a goal does not do.
	has(call(".#other --goal build", 0), "web1  /nix/store/", "1 node built")
	has(call(".#other --goal dry-activate", 0), "dry-activating nixos-system-", " on root@web1", "1 node dry-activated")
	has(call("rollback .#good --goal dry-activate", 0), "dry-activating an earlier generation on root@web1", "1 node dry-activated")
	has(call("report --list", 0), "1 of 1 dry-activated", "1 of 1 built", "1 of 1 succeeded")
	is("good good system-2-link")
	t.Run("--ask", func(t *testing.T) { asksFirst(t, w, web1) })
	if _, err := web1.Sh(ctx, "systemctl mask --runtime --now ssh.service"); err != nil {
		t.Fatal(err)
	}
	has(call("status .#good", 1), "unreachable", "Connection refused")
	has(call("generations .#good", 1), "unreachable", "Connection refused")
	records := call("status .#good --json", 1)
	if !strings.Contains(records, `"status":{`) || !strings.Contains(records, `"verdict":"unreachable"`) {
		t.Errorf("no status record:\n%s", records)
	}
}
