package deploy

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func logsScript(sinceDeploy bool) string {
	return hostScripts.Program("logs.sh", shell.Vars{"since_deploy": sinceDeploy, "masks": true, "node_secrets": "/var/keys/db"}).String()
}

func TestLogsHideTheSecretsOfTheHost(t *testing.T) {
	const line, masked = "login with hunter2hunter2\004end\nnext\n", "login with xxxxxxxxxxxxxx\004end\nnext\n"
	for _, tt := range []struct{ name, file, want string }{
		{"one of ours", "/run/deploy-ssh-secrets/db", masked},
		{"its value before a failed rotation", "/run/deploy-ssh-secrets/.old/text/db", masked},
		{"a key of colmena", "/run/keys/db", masked},
		{"a key with a path of its own", "/var/keys/db", masked},
		{"an old value during a watch", "/run/deploy-ssh-secrets/.watched-1/text/db", masked},
		{"one of sops-nix", "/run/secrets.d/1/db", masked},
		{"our notes are no secrets", "/run/deploy-ssh-secrets/.old/units", line},
		{"a host without secrets", "/run/other", line},
	} {
		for _, status := range []int{0, 1} {
			scripttest.Each(t, fmt.Sprint(tt.name, ", exit status ", status), func(t *testing.T, h *scripttest.Host) {
				h.Put(scripttest.Files{tt.file: "hunter2hunter2\n", "/var/journal": line})
				h.StandIn("journalctl", fmt.Sprint("cat /var/journal; exit ", status))
				if got, want := h.Output("(\n"+logsScript(false)+"\n); echo $?"), fmt.Sprint(tt.want, status, "\n"); got != want {
					t.Errorf("expected %q, got %q", want, got)
				}
			})
		}
	}
}

func TestWhereTheLogsOfADeployBegin(t *testing.T) {
	const (
		running, profile = "/run/current-system", "/nix/var/nix/profiles/system"
		began, ended     = "/run/deploy-ssh/1/test.sh", "/run/deploy-ssh/1/test.result"
	)
	for _, tt := range []struct {
		name, inProfile string
		times           map[string]int
		want            int
	}{
		{"our deploy", "new", map[string]int{began: 10, running: 20, ended: 30, profile: 40}, 10},
		{"it is still running", "old", map[string]int{profile: 5, began: 10, running: 20}, 10},
		{"it ended in the second of the switch", "new", map[string]int{began: 10, running: 20, ended: 20, profile: 40}, 10},
		{"a later one has changed nothing", "new", map[string]int{running: 20, profile: 25, began: 30, ended: 40}, 20},
		{"the host has rebooted since", "new", map[string]int{profile: 10, running: 20}, 10},
		{"nixos-rebuild test after our deploy", "old", map[string]int{began: 5, ended: 10, profile: 15, running: 20}, 20},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Mkdir("/nix/store/old", "/nix/store/new", "/run/deploy-ssh/1")
			h.Link(running, "/nix/store/new")
			h.Link(profile, "/nix/store/"+tt.inProfile)
			h.StandIn("journalctl", `echo "$*"`)
			prepare := "set -- -u app\n"
			for path, seconds := range tt.times {
				if !h.Exists(path) {
					h.Write(path, "")
				}
				prepare += fmt.Sprintf("touch -h -d @%d %s\n", seconds, path)
			}
			if got, want := h.Output(prepare+logsScript(true)), fmt.Sprintf("--since=@%d -u app\n", tt.want); got != want {
				t.Errorf("expected %q, got %q", want, got)
			}
		})
	}
}
