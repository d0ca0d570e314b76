package scenario_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const takenFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      node = name: toplevel: { inherit name toplevel; deploy.settleTime = "0s"; };
    in rec {
      first = mkToplevel { name = "first"; };
      private = mkToplevel { name = "private"; payload.incompressible = 600000; };
      nodes = [ (node "taken" first) (node "good" first) ];
      new = [ (node "taken" (mkToplevel { name = "new"; })) (node "good" private) ];
      guarded = [ (node "taken" first // { before = [
        { name = "restore"; on = "deployer"; always = true; when = { on = "deployer"; run = "test -e /root/allowed"; }; run = ":"; undo = "touch /root/restored"; }
        { name = "fails"; always = true; run = "false"; } ]; toplevel = mkToplevel { name = "guarded"; }; }) ];
      secrets = map (name: node name first // {
        secrets.password.file = "/root/password-${name}";
        after = [ { name = "script"; always = true; run = "[ ! -e /root/script ] || sh /root/script"; } ];
      }) [ "taken" "good" ];
      small = [ (node "taken" (mkToplevel { name = "small"; payload.incompressible = 600000; })) ];
    };
}
`

// The root of one host attacks the deployer, and the node after its own.
func TestHostTakenOver(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("taken", 22), rigworld.Target("good", 22)}}, takenFlake)
	w, taken, good := &identities{rig: r, sshd: 4000}, r.Host("taken"), r.Host("good")
	private := strings.TrimSpace(w.sh(t, r.Deployer, "cd "+rigworld.Flake+"; nix build --no-link --print-out-paths .#private"))

	// The host runs what it is told to, and a script for sed changes its answers.
	port := w.ownSSHD(t, taken, `ForceCommand sh -c "$SSH_ORIGINAL_COMMAND" | sed -u -f /root/lies`+"\n")
	w.write(t, r.Deployer, "/root/.ssh/config", fmt.Sprintf("Host taken\nPort %d\n", port), 0o600)
	lie := func(t *testing.T, lies ...string) {
		w.write(t, taken, "/root/lies", strings.Join(lies, "\n")+"\n", 0o644)
	}
	gotNothing := func(t *testing.T) {
		t.Helper()
		if got := w.sh(t, taken, "ls /nix/store | grep 'private$'; true"); got != "" {
			t.Errorf("the host got from the other node's system:\n%s", got)
		}
	}

	t.Run("it runs and lacks another node's system", func(t *testing.T) {
		lie(t, "s,^running .*,running "+private+",", "/^preflight complete/i missing "+private)
		o := w.program(t, "", "apply .#small --json --goal push").read(t)
		o.want(t, "taken", verdict.Staged)
		gotNothing(t)
	})

	t.Run("it goes back to another node's system", func(t *testing.T) {
		lie(t, "s,^chosen .*,chosen "+private+",", "s,^past 1 \\([0-9]*\\) [^ ]*,past 1 \\1 "+private+",")
		o := w.program(t, "", "rollback --on taken --to 1 --json").read(t)
		if got := o.results["taken"]; got.Verdict.Good() || !strings.Contains(got.Reason.Whole(), "garbage") {
			t.Errorf("%s: %s\n%s", got.Verdict, got.Reason.Whole(), o.Stderr)
		}
		gotNothing(t)
	})

	t.Run("it invents an open step", func(t *testing.T) {
		lie(t)
		w.sh(t, taken, "mkdir -p /nix/var/deploy-ssh; echo 20260101T000000-00000000 before "+private+" restore >/nix/var/deploy-ssh/steps")
		has(t, w.program(t, "", "apply .#guarded --json").Stdout, "unfinished steps:")
		w.sh(t, r.Deployer, "[ ! -e /root/restored ] && touch /root/allowed")
		w.program(t, "", "apply .#guarded --json").read(t).want(t, "taken", verdict.BeforeFailed)
		w.sh(t, r.Deployer, "[ -e /root/restored ]")
	})

	t.Run("it guesses another node's secret", func(t *testing.T) {
		lie(t)
		w.sh(t, r.Deployer, "printf swordfish >/root/password-taken; printf hunter2024 >/root/password-good")
		w.program(t, "", "apply .#secrets --json").read(t).want(t, "taken", verdict.Updated)
		w.sh(t, taken, `cd /run/deploy-ssh-secrets; map=$(ls .maps | sed -n 's/^password,//p'); for guess in hunter2024 hunte…; do touch $guess .maps/$guess,$map; done`)
		w.program(t, "", "plan .#secrets --out /root/guessed")
		w.program(t, "", "apply --plan /root/guessed --json").read(t).want(t, "taken", verdict.Updated)

		w.write(t, taken, "/root/script", "for unit in hunter2024 swordfish; do printf '[Service]\\nType=oneshot\\nExecStart=false\\n' >/run/systemd/system/$unit.service; "+
			"systemctl daemon-reload; systemctl start $unit; done; :", 0o644)
		defer w.sh(t, taken, "systemctl reset-failed; rm -r /root/script /nix/var/deploy-ssh")
		got := w.program(t, "", "apply .#secrets --json").read(t).results["taken"]
		has(t, fmt.Sprint(got.Commands), "-u hunter2024 -u xxxxx")
		has(t, got.Reason.Whole(), "xxxxx.service, xxxxx.service")
	})

	t.Run("odd answers", func(t *testing.T) {
		const evil = "\x1b]0;x\a\u009b2J\u202e<script>$(id)"
		var texts []string
		for _, fact := range []string{"failed", "lock-holder", "needs-reboot", "reboot-pending", "past 7 0 /x", "origin /x deployed"} {
			texts = append(texts, "/^observed /i "+fact+" "+evil)
		}
		for _, tt := range []struct {
			call string
			lies []string
			want string
		}{
			{"facts kernel", []string{`s/^0 [0-9]* [0-9]*$/0 9223372036854775807 1/`}, "is not whole"},
			{"status -v", []string{"/^observed /i past 8 0 x x", "/^observed /i past 9 0 /x x"}, "generation 9"},
			{"status --json", []string{"/^observed /i past 8 999999999999 /x x"}, `"node":"taken"`},
			{"status -v", texts, `\x1b`},
			{"plan", texts, `\x1b`},
			{"apply", texts, `\x1b`},
			{"exec -- echo hello", []string{"s/^hello/" + evil + "/"}, `\x1b`},
		} {
			lie(t, tt.lies...)
			o := w.program(t, "", tt.call)
			all := o.Stdout + o.Stderr
			if !strings.Contains(all, tt.want) || !strings.Contains(o.Stdout, "good") && !strings.Contains(o.Stdout, "1 of 2") || strings.ContainsAny(all, "\x1b\a\u009b\u202e") {
				t.Errorf("%s: want %s, the other node and no control character in %.1500q", tt.call, tt.want, all)
			}
		}
		page := w.program(t, "", "report --html /root/page >&2")
		if html := w.sh(t, r.Deployer, "cat /root/page"); strings.Contains(html, "<script>$") || !strings.Contains(html, "&lt;script&gt;") {
			t.Errorf("the page does not quote the host: %s", page.Stderr)
		}
	})

	t.Run("long answers leave a short report", func(t *testing.T) {
		w.sh(t, taken, `for n in 1 2 3 4; do printf "failed $n"; head -c 200000 /dev/zero; echo; done >/root/bulk`)
		lie(t, "/^uid /r /root/bulk")
		w.program(t, "", "apply --json --report /root/reports").read(t).want(t, "good", verdict.Unchanged)
		if large := w.sh(t, r.Deployer, "find /root/reports -size +1000k -ls"); large != "" {
			t.Error(large)
		}
	})

	t.Run("a flood while nobody reads", func(t *testing.T) {
		w.sh(t, taken, `{ echo log 140000; yes | head -n 70000; } >/root/bulk`)
		lie(t, "/^unit deploy-ssh/r /root/bulk")
		out := w.sh(t, r.Deployer, "cd "+rigworld.Flake+`; deploy-ssh apply .#new --goal test --json --report /root/flood |
			{ await 'grep -qs summary /root/flood/*.jsonl' || echo stalled; grep -c '"text":"y"'; }`)
		if out != "70000\n" {
			t.Errorf("the reader says %q", out)
		}
		w.sh(t, good, "readlink /run/current-system | grep private")
	})
}
