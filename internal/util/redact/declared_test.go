package redact

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestAHostMasksTheSecretsOfSopsAndAgenix(t *testing.T) {
	coloured := func(text string) string {
		var codes []int
		for _, code := range []byte("\x1b[1m" + text) {
			codes = append(codes, int(code))
		}
		entry, _ := json.Marshal(map[string][]int{"MESSAGE": codes})
		return string(entry)
	}
	x := func(n int) string { return strings.Repeat("x", n) }
	const env = "/run/agenix.d/2/env"
	const failed = "warning: the following units failed: a.service, paperless-web.service\n"
	for _, tt := range []struct{ name, file, secret, grows, log, want string }{
		{"a value", env, "A=1\nKEY=password\n", "", "bad password, password\nA=1", "bad xxxxxxxx, xxxxxxxx\nA=1"},
		{"a whole line", env, "KEY=password", "", "got KEY=password\n", "got " + x(12) + "\n"},
		{"seven characters", env, "K=passwor", "", "passwor\n", "passwor\n"},
		{"quotes and CRLF", env, "KEY = \"pass word\"\r\n", "", "<pass word>\n", "<" + x(9) + ">\n"},
		{"several on a line", env, "user=a password=12345678 port=1\n", "", "12345678 port\n", x(8) + " port\n"},
		{"one inside another", env, "URL=pg://a:pw@db?mode=verify-full\n", "", "to pg://a:pw@db?mode=verify-full.\n", "to " + x(29) + ".\n"},
		{"no pattern", env, "a.*b&\\1[c]\n", "", "a.*b&\\1[c] a--b&\\1c\n", x(10) + " a--b&\\1c\n"},
		{"escaped in JSON", env, `pass"wo\rd`, "", `{"MESSAGE":"is pass\"wo\\rd"}`, `{"MESSAGE":"is ` + x(12) + `"}`},
		{"bytes in JSON", env, "Password", "", coloured("is Password!"), coloured("is XXxxxxxx!")},
		{"a template of sops-nix", "/run/secrets.d/1/rendered/a", "password", "", "password\n", x(8) + "\n"},
		{"a path of its own", "/var/key", "password", "", "password\n", x(8) + "\n"},
		{"sops-nix for home-manager", "/run/user/1000/secrets.d/1/a", "password", "", "password\n", x(8) + "\n"},
		{"agenix for home-manager", "/run/user/1000/agenix.d/1/a", "password", "", "password\n", x(8) + "\n"},
		{"on a Mac", "/var/folders/ab/cd/T/secrets.d/1/a", "password", "", "password\n", x(8) + "\n"},
		{"another file of a user", "/run/user/1000/other", "password", "", "password\n", "password\n"},
		{"two that overlap", env, "abcdefgh\nefghijkl\nabcdefghi", "", "-abcdefghijkl-abcdefgh", "-" + x(12) + "-" + x(8)},
		{"another file", "/var/other", "password", "", "password\n", "password\n"},
		{"a failed unit", env, "ROLE=paperless", "", failed + "no role paperless\n", failed + "no role " + x(9) + "\n"},
		{"a restarted one", env, "ROLE=paperless", "", "restarting the following units: paperless.service", "restarting the following units: paperless.service"},
		{"a refused job", env, "ROLE=paperless", "", "Failed to start paperless.service: paperless\n", "Failed to start paperless.service: " + x(9) + "\n"},
		{"no unit", env, "KEY=password", "", "Failed to start password\n\n", "Failed to start " + x(8) + "\n\n"},
		{"an unfinished line", env, "password", "1", "password\npass", x(8) + "\n"},
		{"a long one", env, "password", "1", strings.Repeat("a", 1<<16), strings.Repeat("a", 1<<16)},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Put(scripttest.Files{
				tt.file: tt.secret, "/var/log": tt.log,
				"/run/current-system/activate": `[ "/var/key" != "/run/agenix/key" ] && mkdir -p "$(dirname "/var/key")"`,
			})
			if got := h.Output(Scripts.Program("declared.sh", nil).String() + "\nmask_secrets " + tt.grows + " </var/log"); got != tt.want {
				t.Errorf("expected %.80q, got %.80q", tt.want, got)
			}
		})
	}
	scripttest.Each(t, "a user's link is not followed", func(t *testing.T, h *scripttest.Host) {
		h.Put(scripttest.Files{"/var/data/file": "password", "/run/user/1000/secrets.d": "-> /var/data", "/run/user/1000/agenix.d/1": "-> /var/data"})
		if got := h.Output(Scripts.Program("declared.sh", nil).String() + "\necho password | mask_secrets"); got != "password\n" {
			t.Errorf("got %q", got)
		}
	})
	for file, want := range map[string]string{env: "yes\n", "/run/user/1000/secrets.d/1/a": "yes\n", "/run/user/1000/bus": "no\n"} {
		scripttest.Each(t, "has_secrets with "+file, func(t *testing.T, h *scripttest.Host) {
			h.Write(file, "password")
			if got := h.Output(Scripts.Program("declared.sh", nil).String() + "\nhas_secrets && echo yes || echo no"); got != want {
				t.Errorf("expected %q, got %q", want, got)
			}
		})
	}
	scripttest.Each(t, "line by line, up to the end mark", func(t *testing.T, h *scripttest.Host) {
		h.Put(scripttest.Files{env: "KEY=password", "/var/log": "a password\n\nthe password\x04end\nfrom a daemon\n"})
		if got := h.Output(Scripts.Program("declared.sh", nil).String() + "\nmask_lines </var/log"); got != "a xxxxxxxx\n\nthe xxxxxxxx" {
			t.Errorf("got %q", got)
		}
	})
	scripttest.Each(t, "a daemon keeps the pipe open", func(t *testing.T, h *scripttest.Host) {
		h.Put(scripttest.Files{env: "KEY=password"})
		h.Allow("mkfifo")
		// The writer waits for the reader's end, so a reader that waits for more input hangs until the script's deadline.
		const script = "\nmkfifo /run/done && { echo a password; end_lines; read -r _ </run/done; } | { mask_lines; exec <&-; echo >/run/done; }"
		if got := h.Output(Scripts.Program("declared.sh", nil).String() + script); got != "a xxxxxxxx\n" {
			t.Errorf("got %q", got)
		}
	})
}
