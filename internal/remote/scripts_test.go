package remote

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/tooltest"
)

// What stands around each script is clean, too, as it runs.
func TestScripts(t *testing.T) {
	for name, text := range map[string]string{
		"attended":        wrap("marker", attendedScript(time.Minute)+"attended true\n", "3<&0 "),
		"a shell session": scripts, "its script": framed("marker", "true") + lastLine,
		"a command": wrapCommand("marker", []string{"echo", "it's"}), "the clean shell": CleanShell,
	} {
		tooltest.CheckScript(t, name, text)
	}
}
