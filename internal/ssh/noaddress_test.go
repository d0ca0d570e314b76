package ssh

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

func TestSeveralAddressesSayWhatIsWrongWithTheKey(t *testing.T) {
	changed := &attempt{err: &remote.Error{Kind: remote.HostKeyRefused, Doing: "connecting", Words: "another key\nremove the old one"}}
	silent := &attempt{err: &remote.Error{Kind: remote.Unreachable, Doing: "connecting", Words: "timed out"}}
	for want, all := range map[string][]*attempt{"another key": {changed, changed}, "none accepted the login": {changed, silent}} {
		if got := noAddress(all).Error(); !strings.HasPrefix(got, "trying 2 addresses: "+want+"\n") {
			t.Errorf("expected %q in the first line of %q", want, got)
		}
	}
}
