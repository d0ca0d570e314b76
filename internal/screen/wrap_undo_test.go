package screen

import (
	"strings"
	"testing"
)

// Pasted, a command that we have broken runs as two.
func TestAnUndoStaysOnOneLine(t *testing.T) {
	const command = "export DEPLOY_NODE=web1; echo the node is back in its pool, whose name is long >>/var/lib/pool"
	for _, place := range []string{"on the deployer", "on the host", "on the host as ann", "on the host, with the step's stdin"} {
		if text := Flow("  ", "undo them by hand:\n"+place+": "+command, "  ", 80); !strings.Contains(text, command+"\n") {
			t.Errorf("%s", text)
		}
	}
}
