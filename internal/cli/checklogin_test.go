package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// withSSHD defines the Nix function `host`, which makes a configuration with an administrator from the settings of its sshd.
const withSSHD = `let host = openssh: more: { options = { }; config = {
	system.build.toplevel = system "host" { };
	services = { openssh = { enable = true; ports = [ 22 ]; } // openssh; } // more;
	users.users = { aaron.extraGroups = [ "wheel" ]; ann = { extraGroups = [ "wheel" ]; openssh.authorizedKeys.keys = [ "key" ]; }; };
}; };
hardened = { ports = [ 2222 ]; settings.PermitRootLogin = "no"; };
in `

func (f *fleetOnPaper) useSSHConfig(t *testing.T, text string) {
	t.Helper()
	config := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f.env = append(f.env, "DEPLOY_SSH_CONFIG="+config)
}

func TestCheckComparesTheLoginWithTheSystem(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, withSSHD+`rec {
		nixosConfigurations = {
			both = host hardened { };
			port = host { listenAddresses = [ { addr = "::"; port = 2200; } ]; } { };
			allowed = host { settings.AllowUsers = [ "aaron" ]; } { };
			denied = host { settings.DenyUsers = [ "root" ]; } { };

			usual = host { ports = [ 2222 22 ]; settings = { PermitRootLogin = "prohibit-password"; AllowUsers = [ "root@10.*" ]; }; } { };
			disabled = host (hardened // { enable = false; }) { };
			exception = host { settings.PermitRootLogin = "no"; extraConfig = "Match Address 10.0.0.0/8\n  PermitRootLogin yes"; } { };
			tailscale = host hardened { tailscale = { enable = true; extraSetFlags = [ "--ssh" ]; }; };
			throws = host { ports = throw "no ports"; } { };
			configured = host hardened { };
		};
		own = let toplevel = nixosConfigurations.both; in {
			set = { inherit toplevel; ssh = { user = "root"; port = 22; }; };
			half = { inherit toplevel; host = "ann@half"; };
		};
	}`)
	f.useSSHConfig(t, "Host configured\n  User ann\n  Port 2222\n")
	for line, want := range map[string][]string{
		"check": {
			`allowed: nodes.allowed = { ssh.user = "aaron"; elevate = "sudo"; };`,
			`both: nodes.both = { ssh.user = "ann"; elevate = "sudo"; ssh.port = 2222; };`,
			`denied: nodes.denied = { ssh.user = "ann"; elevate = "sudo"; };`,
			`port: nodes.port = { ssh.port = 2200; };`,
		},
		"check .#own": {"half: ssh.port = 2222;"},
	} {
		code, _, stderr, _ := f.run(t, nil, line)
		var got []string
		for _, note := range regexp.MustCompile(`(\w+): note: the system's sshd [^:]*(: .*)`).FindAllStringSubmatch(stderr, -1) {
			got = append(got, note[1]+note[2])
		}
		if code != 0 || strings.Join(got, "\n") != strings.Join(want, "\n") {
			t.Errorf("%s: exit code %d; expected the notes %q, got:\n%s", line, code, want, stderr)
		}
	}
}

func TestCheckRejectsALimitForAnUnknownTag(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes = { web = node "web"; db = node "db" // { tags = [ "db" ]; }; }; }`)
	f.says(t, "check web --max-unavailable db=1", 0, "no problems")
	for _, verb := range []string{"apply", "check", "explain"} {
		f.says(t, verb+" web --max-unavailable dbs=1", 2, "--max-unavailable: .*dbs")
	}
}
