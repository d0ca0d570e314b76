package cli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAnErrorInTheSSHConfigurationIsSaidOnce(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes = { web = node "web"; db = node "db"; mail = node "mail"; }; }`)
	config := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(config, []byte("Host web.invalid\n  Usr ann\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, verb := range []string{"apply", "check", "status"} {
		code, out, errs, _ := f.run(t, nil, "DEPLOY_SSH_CONFIG="+config+" "+verb)
		if code == 0 || strings.Count(out+errs, "Bad configuration option") != 1 || strings.Contains(errs, "node db") {
			t.Errorf("%s: exit code %d\n%s%s", verb, code, out, errs)
		}
	}
}

func TestADiskImageInThePlaceOfAFileOfSSH(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.web = node "web"; }`)
	image := filepath.Join(t.TempDir(), "disk.img")
	if err := errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, 1<<40)); err != nil {
		t.Fatal(err)
	}
	option := func(keyword string) string {
		return `DEPLOY_SSH_NODES={"defaults":{"options":["` + keyword + "=" + image + `"]}}`
	}
	for _, setting := range []string{
		"DEPLOY_SSH_KEY=" + image, "DEPLOY_SSH_CONFIG=" + image, option("IdentityFile"), option("CertificateFile"), option("UserKnownHostsFile"),
	} {
		code, out, errs, contacted := f.run(t, nil, setting+" status")
		said := strings.Join(strings.Fields(out+errs), " ")
		if code == 0 || contacted || !strings.Contains(said, image) || !strings.Contains(said, "it has 1099511627776 bytes, but the limit for") {
			t.Errorf("%s: exit code %d, contacted: %t\n%s%s", setting, code, contacted, out, errs)
		}
	}
}
