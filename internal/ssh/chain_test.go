package ssh

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// ssh starts a later jump host with -J, so no proxy of the configuration counts for it.
func TestLaterJumpHost(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen", "bash")
	for name, tt := range map[string]struct{ config, jump string }{
		"a plain chain":           {"", "ProxyJump=outer,inner"},
		"a proxy for all hosts":   {"ProxyCommand false\n", "ProxyJump=outer,inner"},
		"a jump host of its own":  {"Host inner\nProxyJump far\n", "ProxyJump=outer,inner"},
		"a block for the chain":   {"Host * !outer\nProxyJump outer,inner\n", "Compression=no"},
		"such a block with users": {"Host * !outer\nProxyJump root@outer,jump@inner\n", "Compression=no"},
	} {
		for _, stranger := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/", stranger), func(t *testing.T) {
				node, outer, inner := newReinstalled(t), newReinstalled(t), newReinstalled(t)
				pinned := Settings{Host: "inner", HostKeys: []string{inner.install(t)}, Options: []string{"ProxyJump=outer"}}
				if stranger {
					inner.install(t)
				}
				way := reinstalled{port: jumping(t, outer, jumping(t, inner, node.port))}
				_, err := node.connect(t, []string{"XDG_STATE_HOME=" + t.TempDir()}, Settings{
					Host: "web1", Options: []string{tt.jump}, ClientConfig: write(t, "Host outer\n"+way.proxy()+"Host *\n"+tt.config), OtherPins: slices.Values([]Settings{pinned}),
				})
				if (inner.logins.Load() == 0) != stranger || (err != nil) != stranger || stranger && !strings.Contains(err.Error(), "than the pinned one") {
					t.Errorf("%d logins, %v", inner.logins.Load(), err)
				}
			})
		}
	}
}
