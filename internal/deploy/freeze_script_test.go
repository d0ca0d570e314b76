package deploy

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

const hostFreeze = "/nix/var/deploy-ssh-freeze"

func asRoot(h *scripttest.Host) { h.Answer("id", "-u", "echo 0", "*", "echo root") }

func readFreeze(t *testing.T, h *scripttest.Host) *host.Freeze {
	t.Helper()
	now, err := host.Parse([]byte(h.Run(probe.WithoutSystem).Stdout))
	if err != nil {
		t.Fatal(err)
	}
	return now.Freeze
}

func TestSettingAndLiftingAFreeze(t *testing.T) {
	reason := "it's \"$(touch pwned)\" \\n\n\x1b[2J %s"
	reason += strings.Repeat("<", host.LongestReason-len(reason)) // JSON needs six bytes for each
	wanted := &host.Freeze{By: host.Deployer{User: "ann", Machine: "laptop"}, Time: time.Unix(1e9, 0).UTC(), Reason: reason}
	for name, before := range map[string]string{
		"not frozen": scripttest.Absent, "an empty file": "", "garbage": "a\x00b\nobserved yes\n", "a huge file": strings.Repeat("x", 2<<20),
		"a folder": scripttest.Folder, "a broken link": "-> nowhere",
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			asRoot(h)
			h.Put(scripttest.Files{hostFreeze: before})
			if got, isFrozen := readFreeze(t, h), before != scripttest.Absent; (got != nil) != isFrozen || (isFrozen && !got.Unreadable) {
				t.Errorf("at first the freeze is %v", got)
			}
			h.Output(freezeScript(nil).Text)
			if got := readFreeze(t, h); got != nil {
				t.Errorf("after --lift the host is %v", got)
			}
			h.Put(scripttest.Files{hostFreeze: before})
			h.Output(freezeScript(wanted).Text)
			if got := readFreeze(t, h); got == nil || got.Line() != wanted.Line() || h.Exists("/pwned") {
				t.Errorf("after a freeze the host is %v", got)
			}
		})
	}
	scripttest.Each(t, "a user has a freeze of their own", func(t *testing.T, h *scripttest.Host) {
		h.Output(freezeScript(wanted).Text)
		if got := readFreeze(t, h); got == nil || got.Reason != reason || h.Exists(hostFreeze) {
			t.Errorf("the freeze is %v", got)
		}
		h.Output(freezeScript(nil).Text)
		if got := readFreeze(t, h); got != nil {
			t.Errorf("after --lift the host is %v", got)
		}
	})
	scripttest.Each(t, "a user can't lift the freeze of the host, or read it", func(t *testing.T, h *scripttest.Host) {
		h.Write(hostFreeze, wanted.Line())
		h.Output("chmod 0 " + hostFreeze + "\n" + freezeScript(nil).Text)
		if got := readFreeze(t, h); got == nil || !got.Unreadable {
			t.Errorf("the freeze is %v", got)
		}
	})
	scripttest.Each(t, "the record can't be written", func(t *testing.T, h *scripttest.Host) {
		asRoot(h)
		h.StandIn("mv", "exit 1")
		h.Output(freezeScript(wanted).Text)
		h.Expect(scripttest.Files{hostFreeze: "", hostFreeze + ".new": scripttest.Absent})
	})
}

func TestTakingTheHoldOfAFrozenHost(t *testing.T) {
	for _, tt := range []struct {
		name, holder string
		obeys        bool
		status       int
	}{
		{"the host's first deploy", "", true, 75},
		{"after another deploy", "last", true, 75},
		{"a deploy that has begun", "we", true, 0},
		{"after its guard", "we-guard", true, 0},
		{"a rollback", "last", false, 0},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			before := tt.holder + " " + scripttest.BootID + " 70 0 {}\n"
			h.Put(scripttest.Files{hostFreeze: "", "/nix/var/deploy-ssh-hold": before})
			got := h.Run(hostScripts.Program("hold.sh", shell.Vars{
				"hold_id": "we", "hold_who": "ann", "hold_after": "last 70.", "hold_lease": 45, "hold_reboot": 600, "hold_ends": true, "hold_obeys_freeze": tt.obeys,
			}).Call("hold").String())
			if isTaken := h.Read("/nix/var/deploy-ssh-hold") != before; got.Status != tt.status || isTaken != (tt.status == 0) {
				t.Errorf("expected status %d, got %+v; the hold was taken: %t", tt.status, got, isTaken)
			}
		})
	}
}
