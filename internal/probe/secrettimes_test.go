package probe

import (
	"regexp"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestTimesOfSecrets(t *testing.T) {
	scripttest.Each(t, "all kinds", func(t *testing.T, h *scripttest.Host) {
		h.Put(scripttest.Files{
			"/run/deploy-ssh-secrets/db": "", "/run/deploy-ssh-secrets/.old/units": "", "/var/keys/mail": "",
			"/run/secrets.d/2/shop/token": "", "/run/user/1000/secrets.d/1/any name": "",
		})
		h.Mkdir("/nix/store/web")
		h.Link("/run/secrets", "/run/secrets.d/2")
		h.Link("/run/current-system", "/nix/store/web")
		prepare := "touch -h -d @1000 /run/deploy-ssh-secrets/db /run/current-system; touch -d @2000 /run/secrets.d/2/shop/token /run/user/1000/secrets.d/1/*\n"
		got := h.Output(prepare + Scripts.Program("secrettimes.sh", shell.Vars{"node_secrets": "/var/keys/mail /var/keys/lost"}).String())
		got = regexp.MustCompile(`\d{10}\.\d+`).ReplaceAllString(got, "now")
		const want = "secret now /run/deploy-ssh-secrets/db\nsecret now /var/keys/mail\nsecret 1000.0000000000 /var/keys/lost\n" +
			"secret 2000.0000000000 /run/secrets/shop/token\nsecret 2000.0000000000 /run/user/1000/secrets.d\nsystem /nix/store/web\n"
		if got != want {
			t.Errorf("expected\n%sgot\n%s", want, got)
		}
	})
}
