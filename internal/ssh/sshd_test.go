package ssh

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestWhichFailuresTheSystemExplains(t *testing.T) {
	id := &Identity{Name: "web.eu", Settings: Settings{User: "root", DefaultUser: true, Tool: nodemap.Configurations}, Effective: Effective{"port": {"22"}}}
	noRoot, moved := &nodemap.SSHD{Ports: []int{22}, ForbidsRoot: true, Elevate: "doas"}, &nodemap.SSHD{Ports: []int{2222}}
	failure := func(class cause.Class, kind cause.Kind) *cause.Failure {
		return &cause.Failure{Class: class, Cause: cause.Cause{Kind: kind}}
	}
	const add = "; add this to the flake's outputs, with an entry for each other host too: "
	const aboutPort = "the system's sshd listens on port 2222 instead of 22" + add + `nodes."web.eu" = { ssh.port = 2222; };`
	for name, tt := range map[string]struct {
		sshd    *nodemap.SSHD
		failure *cause.Failure
		want    string
	}{
		"root is refused": {noRoot, failure(cause.LoginRefused, 0),
			"the system's sshd forbids root's login" + add + `nodes."web.eu" = { ssh.user = "USER"; elevate = "doas"; };`},
		"the port is closed":      {moved, failure(cause.NoContact, cause.PortClosed), aboutPort},
		"a firewall drops it":     {moved, failure(cause.NoContact, cause.NoAnswer), aboutPort},
		"another program answers": {moved, failure(cause.LoginRefused, 0), aboutPort},
		"the host is down":        {noRoot, failure(cause.NoContact, cause.NoAnswer), ""},
		"an unknown name":         {moved, failure(cause.NoContact, cause.UnknownName), ""},
		"a jump host refuses":     {noRoot, failure(cause.LoginRefused, cause.JumpRefuses), ""},
		"an unknown system":       {nil, failure(cause.LoginRefused, 0), ""},
	} {
		if got := id.FailedLoginNote(tt.sshd, tt.failure); got != tt.want {
			t.Errorf("%s: expected %q, got %q", name, tt.want, got)
		}
	}
}
