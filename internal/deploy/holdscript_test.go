package deploy

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// The deploy "we" has seen that "last" held the host until the uptime 70. The uptime is now 1000.
func TestTakingAndKeepingTheHold(t *testing.T) {
	const file, boot = "/nix/var/deploy-ssh-hold", " " + scripttest.BootID + " "
	const (
		ours      = "we" + boot + "1010 0 ann"
		renewed   = "we" + boot + "1045 0 ann"
		rebooting = "we" + boot + "1645 600 ann"
		released  = "we" + boot + "0 0 ann"
		guards    = "we-guard" + boot + "1045 0 {}"
		theirs    = "we2" + boot + "1010 0 bob"
	)
	functions := hostScripts.Program("hold.sh", shell.Vars{
		"hold_id": "we", "hold_who": "ann", "hold_after": "last 70.", "hold_lease": 45, "hold_reboot": 600, "hold_ends": true,
	}).String()
	for _, tt := range []struct {
		name, before, call, after string
		status                    int
	}{
		{"a damaged line", "", "hold", renewed, 0},
		{"as the probe saw it", "last" + boot + "70 0 bob", "hold", renewed, 0},
		{"renewed since the probe", "last" + boot + "700 0 bob", "hold", "last" + boot + "700 0 bob", 75},
		{"another deploy has come", theirs, "hold", theirs, 75},
		{"ours already", ours, "hold", renewed, 0},
		{"before a reboot", ours, "hold_through_reboot", rebooting, 0},
		{"a file that can't be written", ours, "chmod 444 $hold_file; hold", ours, 0},
		{"a renewal", ours, "renew_hold 5", "we" + boot + "1050 0 ann", 0},
		{"no renewal of another's", theirs, "renew_hold", theirs, 0},
		{"none after the release", released, "renew_hold", released, 0},
		{"none while the reboot is pending", rebooting, "renew_hold", rebooting, 0},
		{"one after the reboot", "we other 1645 600 ann", "renew_hold", renewed, 0},
		{"renewals in a unit", ours, `sleep() { [ -z "$slept" ] && slept=1 && command sleep "$1"; }; keep_hold 4>&1 | cat`, "we" + boot + "1056 0 ann", 0},
		{"a release", ours, "end_hold", released, 0},
		{"no release of another's", theirs, "release_hold", theirs, 0},
		{"the guard doesn't wait", theirs, "seize_hold /run/seized", guards, 0},
		{"its deployer goes on beside it", guards, "hold", guards, 0},
		{"and takes over from a guard that is gone", "we-guard other 1045 0 {}", "hold", renewed, 0},
		{"the guard of another deploy keeps us out", "last-guard" + boot + "1045 0 {}", "hold_after='last '; hold", "last-guard" + boot + "1045 0 {}", 75},
		{"it gives the hold back", guards, "ln -s 'we 1010' /run/seized; return_hold /run/seized", "we" + boot + "1015 0 ann", 0},
		{"but not to a deploy that had lost it", guards, "ln -s 'we2 1010' /run/seized; return_hold /run/seized", "we-guard" + boot + "0 0 ann", 0},
		{"a shutdown that kills its helper changes nothing", guards, "ln -s 'we 1010' /run/seized; readlink() { return 143; }; return_hold /run/seized", guards, 0},
		{"which can't take it either", "we-guard" + boot + "0 0 ann", "hold", "we-guard" + boot + "0 0 ann", 75},
		{"none if the deploy goes on", ours, "hold_ends=0; end_hold; hold", renewed, 0},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Write(file, tt.before+"\n")
			h.Answer("flock", "-w 30 8", `original "$@"`)
			got := h.Run(functions + tt.call + "; status=$?; head -n 1 $hold_file; exit $status")
			if got.Stdout != tt.after+"\n" || got.Status != tt.status {
				t.Errorf("expected %q and status %d, got %+v", tt.after, tt.status, got)
			}
			if locks := len(h.Calls("flock")); locks != 1 {
				t.Errorf("it locked the file %d times", locks)
			}
		})
	}
}
