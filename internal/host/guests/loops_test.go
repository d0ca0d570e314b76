package guests

import (
	"fmt"
	"testing"
)

// noon is the host's time, on the day of startedAt.
const noon = "time 1767268800"

func startedAt(clock string) string { return `"StartedAt":"2026-01-01T` + clock + `.5Z"` }
func crashed(times int) string      { return fmt.Sprintf(`"RestartCount":%d`, times) }

func TestCrashLoops(t *testing.T) {
	const restarting, pod, podStart = `"Restarting":true`, `podman [{"id":"cc","names":["db"]}]`, "started libpod-cc.scope"
	const running = `"Running":true`
	engine := service("docker.service", "1")
	for _, tt := range []struct {
		name string
		now  lines
		want string
	}{
		{"it has just started again", lines{engine, up("aa", "shop", crashed(11), startedAt("11:59:57"))}, shop},
		{"it waits for its next start", lines{engine, kept("aa", "shop", crashed(11), restarting, exited(1), startedAt("11:58:50"))}, shop},
		{"it has started since the scopes were listed", lines{engine, kept("aa", "shop", crashed(11), running, startedAt("11:59:59"))}, shop},
		{"Docker has died with it", lines{kept("aa", "shop", crashed(11), running, startedAt("11:59:59"))}, ""},
		{"Docker has given it up", lines{engine, kept("aa", "shop", crashed(11), exited(1), startedAt("11:59:59"))}, ""},
		{"it has stayed up since", lines{engine, up("aa", "shop", crashed(11), startedAt("11:58:50"))}, ""},
		{"one crash", lines{engine, up("aa", "shop", crashed(1), startedAt("11:59:57"))}, ""},
		{"somebody has started it", lines{engine, up("aa", "shop", crashed(0), startedAt("11:59:57"))}, ""},
		{"or stopped it", lines{engine, kept("aa", "shop", crashed(11), exited(1), byClient, startedAt("11:59:57"))}, ""},
		{"a job that ends well", lines{engine, kept("aa", "shop", crashed(11), running, restarting, exited(0), startedAt("11:59:57"))}, ""},
		{"Docker is down", lines{kept("aa", "shop", crashed(11), restarting, exited(1))}, ""},
		{"podman", lines{pod, podStart, podStart, podStart}, "db (libpod-cc.scope)"},
		{"two starts of podman's", lines{pod, podStart, podStart}, ""},
		{"podman has removed it", lines{"podman []", podStart, podStart, podStart}, ""},
	} {
		if got := List(inventory(append(tt.now, noon, root)...).Looping()); got != tt.want {
			t.Errorf("%s: expected %q, got %q", tt.name, tt.want, got)
		}
	}
}
