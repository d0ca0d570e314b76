package probe

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// All scripts are clean as they run. They are static, so their variants differ only in the values
// of variables.
func TestScripts(t *testing.T) {
	for name, text := range map[string]string{
		"observe": Observe("/nix/store/x"), "observe units": ObserveUnits("/nix/store/x"), "observe all": ObserveAll("/nix/store/x"),
		"observe earlier": ObserveEarlier(3, ""), "boot entry": BootEntry("/tmp", "/nix/store/x"), "identify": Identify, "host keys": HostKeys + Identify, "observe booted": ObserveBooted("/nix/store/x", time.Second),
		"for a deploy": ObserveForDeploy("/nix/store/x"), "trial": Observe("/nix/store/x", WithBootLayout(), WithTrial()), "trial in a rollback": ObserveEarlier(3, "", WithBootLayout(), WithTrial()),
		"observe steady": ObserveSteady("/nix/store/x", time.Second, 0), "failures": Failures, "watch": Watch(), "generations": ObserveGenerations(), "secrets": Secrets, "no system": WithoutSystem,
	} {
		tooltest.CheckScript(t, name, text)
	}
}
