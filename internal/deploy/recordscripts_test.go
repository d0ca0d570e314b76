package deploy

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/colleagues"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// This test is skipped without shellcheck, so it stands apart from those that run the scripts.
func TestRecordScriptsAreClean(t *testing.T) {
	tooltest.CheckScript(t, "match", updateScript(colleagues.Update{}))
	tooltest.CheckScript(t, "revive", reviveScript([]string{"a.service"}, time.Minute).Text)
}

func TestUpdatingARecord(t *testing.T) {
	const system, file, secrets = "/nix/store/a", "/nix/var/deploy-ssh-origins/a", "/nix/var/deploy-ssh-secrets-origin"
	stamp, match := host.Stamp{Time: time.Unix(60, 0).UTC()}, host.Revision{Commit: strings.Repeat("a", 40)}
	read := probe.Scripts.Program("oldsecrets.sh", nil).Call("origin_of", system).Call("say_old_secrets").String()
	for name, c := range map[string]struct {
		update colleagues.Update
		// matches are those of the deploy, the rollback and the secrets.
		matches [3]int
	}{
		"a deploy":         {colleagues.Update{Kind: "deployed", System: system, Time: stamp.Time, Line: match.Line()}, [3]int{1, 0, 1}},
		"a rollback":       {colleagues.Update{Kind: "rolled-back", System: system, Time: stamp.Time, Line: match.Line()}, [3]int{0, 1, 1}},
		"secrets":          {colleagues.Update{Kind: "secrets", Time: stamp.Time, Line: match.Line()}, [3]int{0, 0, 2}},
		"--overwrite":      {colleagues.Update{Kind: "secrets", Time: stamp.Time, Line: "[] " + stamp.Line(), Replaces: true}, [3]int{}},
		"a newer record":   {colleagues.Update{Kind: "secrets", Line: match.Line()}, [3]int{0, 0, 1}},
		"a damaged update": {colleagues.Update{Kind: "secrets", Time: stamp.Time, Line: `{"commit":"--all"}`}, [3]int{0, 0, 1}},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			line := stamp.Line() + "\n"
			h.Put(scripttest.Files{file: line, file + ":back": line, secrets: "[a] " + line + match.Line() + "\n"})
			h.Output(updateScript(c.update))
			now, err := host.Parse([]byte(h.Output(read + "echo observed yes\n")))
			if err != nil {
				t.Fatal(err)
			}
			o := now.Origins[0]
			if got := [3]int{len(o.Deployed.Matches), len(o.RolledBack.Matches), len(now.SecretFacts.Origin.Matches)}; got != c.matches {
				t.Errorf("got %v matches, want %v", got, c.matches)
			}
		})
	}
}

func TestReviveScript(t *testing.T) {
	script := reviveScript([]string{"a.service"}, time.Minute).Text
	for name, c := range map[string]struct {
		start          string
		resets, status int
	}{
		"it starts":          {":", 0, 0},
		"it fails again":     {"echo 2 >/run/id; exit 1", 0, 0},
		"a dependency fails": {"echo 'A dependency job for a.service failed.' >&2; exit 1", 0, 0},
		"its start limit":    {"exit 1", 1, 0},
		"it hangs":           {"exit 124", 0, 1},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			h.Write("/run/id", "1\n")
			h.Answer("systemctl", "-P InvocationID *", "cat /run/id", "start -- a.service", c.start, "reset-failed -- a.service", ":")
			result := h.Run(script)
			if result.Status != c.status || len(h.Calls("systemctl reset-failed")) != c.resets || len(h.Calls("systemctl start")) != c.resets+1 {
				t.Errorf("got %+v after %q", result, h.Calls())
			}
		})
	}
}

func TestAMatchStartsTheRecordOfAnotherToolsRollback(t *testing.T) {
	const file = "/nix/var/deploy-ssh-origins/a"
	scripttest.Each(t, "no record", func(t *testing.T, h *scripttest.Host) {
		h.Put(scripttest.Files{file: ""})
		h.Output(updateScript(colleagues.Update{Kind: "rolled-back", System: "/nix/store/a", Line: "record\nmatch", Replaces: true}))
		h.Expect(scripttest.Files{file: "", file + ":back": "record\nmatch\n"})
	})
}
