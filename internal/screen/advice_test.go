package screen

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestASettingIsNeverBrokenInsideAWord(t *testing.T) {
	const move = "`modules = [ (deploy-ssh.lib.moveData { service = [ \"shop.service\" \"job.service\" ]; from = \"/var/lib/shop\"; to = \"/srv/my \\\" shop; {\"; }) ];`"
	terminal := Layout{Width: 50, isTerminal: true}
	for name, tt := range map[string]struct {
		on         Layout
		text, want string
	}{
		"one that fits": {terminal, "Add this: `a.b = 1;`", "Add this: `a.b = 1;`\n"},
		"a set": {terminal, "Add this: " + move + "\nOr don't.", `Add this:
    modules = [ (deploy-ssh.lib.moveData {
      service = [ "shop.service" "job.service" ];
      from = "/var/lib/shop";
      to = "/srv/my \" shop; {";
    }) ];
  Or don't.
`},
		"a list": {terminal, "Add this: `deploy.acceptDangers = [ \"state-directory:/var/lib/shop\" \"sshd\" ];`", `Add this:
    deploy.acceptDangers = [
      "state-directory:/var/lib/shop" "sshd" ];
`},
		"an indented line": {terminal, "Add:\n  security.sudo.extraRules = [ { users = [ \"ann\" ]; commands = [ { command = \"/bin/sh\"; } ]; } ]; # or sudo-rs", `Add:
    security.sudo.extraRules = [ {
      users = [ "ann" ];
      commands = [ {
        command = "/bin/sh";
      } ];
    } ];
    # or sudo-rs
`},
		"a log keeps one line": {Layout{Width: 50}, "Add this: " + move, "Add this:\n  " + move + "\n"},
		"so does a command":    {terminal, "Run `" + strings.Repeat("cp a b ", 9) + "`", "Run\n  `" + strings.Repeat("cp a b ", 9) + "`\n"},
	} {
		if diff := cmp.Diff(tt.want, tt.on.Advice("", tt.text, "  ")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
