package system

import (
	"strings"
	"testing"
)

func TestWhatRunsBeforeTheAccounts(t *testing.T) {
	const file, accounts = "/keys/ann", "\nperl -w <update-users-groups.pl> <users-groups.json>\n"
	const sops = "<sops-install-secrets-0.0.1>/bin/sops-install-secrets -ignore-passwd "
	for name, tt := range map[string]struct {
		source source
		want   bool
	}{
		"only the accounts":       {source{"/activate": accounts}, false},
		"an earlier snippet":      {source{"/activate": "cp x " + file + accounts}, true},
		"a later one":             {source{"/activate": accounts + "cp x " + file}, false},
		"a script of a script":    {source{"/activate": "<a.sh>" + accounts, "<a.sh>": ". $systemConfig/b", "/b": "cp x " + file}, true},
		"sops-nix for users":      {source{"/activate": sops + "<manifest-for-users.json>" + accounts, "<manifest-for-users.json>": file}, true},
		"sops-nix for the others": {source{"/activate": accounts + sops + "<manifest.json>", "<manifest.json>": file}, false},
		"a unit before userborn":  {source{"early": "Before=userborn.service\nExecStart=/bin/cp x " + file}, true},
		"any other unit":          {source{"late": "ExecStart=/bin/cp x " + file}, false},
	} {
		tt.source["<users-groups.json>"] = `{"users":[{"name":"ann","hashedPasswordFile":"` + file + `"}]}`
		text, err := tt.source.read(t, "$1").BeforeAccounts(t.Context())
		if err != nil || strings.Contains(text, file) != tt.want {
			t.Errorf("%s: expected %v, got %v and %q", name, tt.want, err, text)
		}
	}
}
