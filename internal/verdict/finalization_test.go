package verdict

import (
	"strings"
	"testing"
)

func TestFinalizationExplainsLimine(t *testing.T) {
	for loader, explained := range map[string]bool{"limine": true, "grub": false} {
		after := aHost(wanted)
		after.Loader, after.Profile, after.BootEntry = loader, wanted, oldSystem
		d := Finalization(wanted, aHost(wanted), "", ended("0"), after, true)
		if d.Verdict != Unfinalized || strings.Contains(d.Reason, "--delete-generations") != explained {
			t.Errorf("%s: %s: %s", loader, d.Verdict, d.Reason)
		}
	}
}
