package verdict

import (
	"strings"
	"testing"
)

func TestSopsUndecrypted(t *testing.T) {
	const (
		store    = "/nix/store/0123456789abcdfghijklmnpqrsvwxyz-"
		program  = store + "sops-install-secrets-0.0.1/bin/sops-install-secrets: "
		noKey    = "': Error getting data key: 0 successful groups required, got 0"
		failed   = program + "failed to decrypt '" + store + "secrets.yaml" + noKey
		imported = "sops-install-secrets: Imported /etc/ssh/ssh_host_ed25519_key as age key with fingerprint "
		cause    = "sops-nix can't decrypt secrets.yaml"
	)
	key := "age1" + strings.Repeat("q", 58)
	for _, tt := range []struct {
		name          string
		output        []string
		cause, remedy string
		lines         int
	}{
		{"a new host", []string{imported + key, failed}, cause, "age key:\n" + key, 1},
		{"imports are not logged", []string{failed}, cause, "ssh-to-age", 1},
		{"something else in the place of the key", []string{imported + "hunter2", failed}, cause, "ssh-to-age", 1},
		{"the host key is missing", []string{"Cannot read ssh key '/persist/key': no such file", failed}, cause, "updatekeys", 2},
		{"a file in the flake", []string{program + "failed to decrypt '" + store + "source/hosts/web.yaml" + noKey}, "sops-nix can't decrypt hosts/web.yaml", "updatekeys", 1},
		{"an odd name", []string{program + "failed to decrypt '/a [b](c)" + noKey}, "sops-nix can't decrypt a file", "updatekeys", 1},
		{"a damaged file", []string{program + "failed to decrypt '" + store + "secrets.yaml': Failed to verify data integrity"}, cause, "sops decrypt", 1},
		{"no key file", []string{imported + key, program + "cannot read keyfile '/var/key.txt': no such file"}, "sops-nix can't decrypt without its key file", "sops.age.keyFile", 1},
		{"another failure", []string{imported + key, program + "manifest is not valid: failed to lookup user 'app'"}, "", "", 0},
		{"only a warning", []string{"Cannot read ssh key '/etc/ssh/ssh_host_rsa_key': no such file"}, "", "", 0},
		{"another program", []string{"backup: failed to decrypt 'a.gpg'"}, "", "", 0},
	} {
		got := SopsUndecrypted(tt.output)
		if got.Cause != tt.cause || !strings.Contains(got.Remedy, tt.remedy) || len(got.Lines) != tt.lines {
			t.Errorf("%s: got %q", tt.name, got)
		}
	}
}
