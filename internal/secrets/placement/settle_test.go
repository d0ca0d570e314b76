package placement

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

func TestOneRefusedUnitDoesNotKeepOthersFromRestarting(t *testing.T) {
	function := regexp.MustCompile(`(?ms)^enqueue_jobs\(\) \{.*?^\}\n`).FindString(settleScript)
	for version, systemctl := range map[string]string{
		"257": `for u; do if [ $u = bad ]; then echo 'Failed to restart bad: masked' >&2; else echo $u >&3; fi; done`,
		"262": `case $* in *bad*) echo 'Failed to enqueue jobs: masked' >&2 ;; *) printf '%s\n' "$@" >&3 ;; esac`,
	} {
		script := function + "timeout() { shift 5; " + systemctl + "; }\nverb=restart\nenqueue_jobs web bad db 3>&1 >&2"
		var complaints strings.Builder
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
		cmd.Stderr = &complaints
		restarted, err := cmd.Output()
		if err != nil || string(restarted) != "web\ndb\n" {
			t.Errorf("systemd %s restarted %q (%v), want web and db once each", version, restarted, err)
		}
		if strings.Count(complaints.String(), "masked") != 1 {
			t.Errorf("systemd %s: want one complaint about the masked unit, got %q", version, &complaints)
		}
	}
}
