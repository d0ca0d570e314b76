package probe

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestWhichDeclaredSecretsAreMissing(t *testing.T) {
	t.Parallel()
	const (
		activate = "/run/current-system/activate"
		agenix   = `[ "/run/agenix/a" != "/run/agenix/a" ] && mkdir -p "$(dirname "/run/agenix/a")"` + "\n"
		manifest = `{"secrets":[{"path":"/run/secrets/a"}],"templates":[{"content":"{\"path\":\"/var/no\"}","path":"/var/rendered"}]}`
	)
	sops := func(file, name string) tree {
		return tree{file: "ExecStart=/nix/store/s/bin/sops-install-secrets -ignore-passwd /nix/store/" + name + "\n", "/nix/store/" + name: manifest}
	}
	for name, tt := range map[string]struct {
		files tree
		want  string
	}{
		"agenix's snippet": {tree{activate: agenix}, "/run/agenix/a"},
		"its unit": {tree{systemUnits + "agenix-install-secrets.service": "ExecStart=/nix/store/a-agenix-install\n", "/nix/store/a-agenix-install": agenix,
			invocations + "agenix-install-secrets.service": "-> a"}, "/run/agenix/a; age: error: no identity"},
		"an empty secret":        {tree{activate: agenix, "/run/agenix/a": ""}, ""},
		"a dangling link":        {tree{activate: agenix, "/run/agenix/a": "-> /run/gone"}, "/run/agenix/a"},
		"another snippet":        {tree{activate: `[ "/var/$a" != "/var/b" ] && mkdir -p /var/c`}, ""},
		"sops-nix":               {merged(sops(activate, "m-manifest.json"), tree{"/run/secrets/a": "x"}), "/var/rendered"},
		"its unit for users":     {merged(sops(systemUnits+"sops-install-secrets-for-users.service", "m-manifest-for-users.json"), tree{"/var/rendered": "x"}), "/run/secrets/a"},
		"the manifest of a user": {sops(systemUnits+"home-manager-a.service", "m-manifest.json"), ""},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			h.Put(tt.files)
			h.StandIn("journalctl", scripttest.Print("age: error: no identity", "chown: no such file"))
			facts := readStale(t, h).SecretFacts
			if got := strings.TrimSuffix(strings.Join(facts.Undecrypted, " ")+"; "+facts.AgeError, "; "); got != tt.want {
				t.Errorf("expected %q, got %q", tt.want, got)
			}
		})
	}
}
