package ssh

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestCertificateOutOfDate(t *testing.T) {
	authority := privateKey(t, "")
	certified := func(validity string) string {
		key := privateKey(t, "")
		if out, err := exec.Command("ssh-keygen", "-s", authority, "-I", "ann", "-n", "root", "-V", validity, key+".pub").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return key
	}
	expired, early, valid := certified("20200102:20200603"), certified("+52w:+53w"), certified("-1d:+1d")
	c := Client{Local: child.Local{Env: os.Environ()}}
	for name, tt := range map[string]struct {
		config Effective
		want   string
	}{
		"beside the key":     {Effective{"identityfile": {expired}}, expired + "-cert.pub expired on 2020-06-03"},
		"CertificateFile":    {Effective{"identityfile": {valid}, "certificatefile": {early + "-cert.pub"}}, "is not valid until"},
		"in the agent":       {Effective{"identityagent": {agent(t, expired)}}, "your ssh agent expired on"},
		"valid":              {Effective{"identityfile": {valid}}, ""},
		"beside a valid one": {Effective{"identityfile": {expired, valid}}, ""},
	} {
		tt.config["identityagent"] = append(tt.config["identityagent"], "none")[:1]
		got := c.whyRefused(t.Context(), tt.config, readMessages("root@web1: Permission denied (publickey).\r\n"))
		if (got.Kind == cause.CertificateExpired) != (tt.want != "") || !strings.Contains(got.Subject, tt.want) {
			t.Errorf("%s: got %v, want %q", name, got, tt.want)
		}
	}
}
