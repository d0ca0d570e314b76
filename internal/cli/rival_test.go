package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
)

// A configuration's attribute need not be its host name, so --local asks the configurations themselves.
func TestLocalFindsTheConfigurationWithThisHostName(t *testing.T) {
	// Nix's sandbox calls every machine localhost, which is too common a name to identify one.
	here := local.This().HostName
	identifies := !local.IsCommonName(here)
	for hostName, refused := range map[string]bool{here: identifies, "yet-another": false} {
		f := newFleetOnPaper(t, fmt.Sprintf(`{ nixosConfigurations = let
		  of = name: hostName: { options = { }; config = { system.build.toplevel = system name { }; networking = { inherit hostName; }; }; };
		in { the-server = of "the-server" "the-server"; the-laptop = of "the-laptop" %q; }; }`, hostName))
		code, _, stderr, _ := f.run(t, nil, "explain --local .#the-server")
		if matches := strings.Contains(stderr, "this machine matches the-laptop"); matches != refused || (code != 0) != refused {
			t.Errorf("with a laptop called %s: exit code %d\n%s", hostName, code, stderr)
		}
	}
}
