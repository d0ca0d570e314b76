package deploy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

const hostFreeze = "/nix/var/deploy-ssh-freeze"

var (
	bob      = host.Deployer{User: "bob", Machine: "desk"}
	liftedAt = time.Unix(2e9, 0)
)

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
			h.Output(liftScript(bob, liftedAt).Text)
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
		h.Output(liftScript(bob, liftedAt).Text)
		if got := readFreeze(t, h); got != nil {
			t.Errorf("after --lift the host is %v", got)
		}
	})
	scripttest.Each(t, "a user can't lift the freeze of the host, or read it", func(t *testing.T, h *scripttest.Host) {
		h.Write(hostFreeze, wanted.Line())
		h.Output("chmod 0 " + hostFreeze + "\n" + liftScript(bob, liftedAt).Text)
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

func TestTheHistoryOfFreezes(t *testing.T) {
	const file = hostFreeze + "-history"
	freeze := func(reason string) *host.Freeze {
		return &host.Freeze{By: host.Deployer{User: "ann"}, Time: time.Unix(1e9, 0).UTC(), Reason: reason}
	}
	events := func(h *scripttest.Host) string {
		var all []string
		for _, e := range host.ParseFreezeEvents(h.Output(probe.Freezes)) {
			all = append(all, fmt.Sprint(e.By.User, " ", e.Lifted, " ", e.Reason))
		}
		return strings.Join(all, "; ")
	}
	set, lift := freezeScript(freeze("slow")).Text, liftScript(bob, liftedAt).Text
	const both = "ann false slow; bob true "
	for _, tt := range []struct {
		name    string
		files   scripttest.Files
		scripts []string
		want    string
	}{
		{"a new host", nil, nil, ""},
		{"a freeze and its end", nil, []string{set, lift}, both},
		{"both are repeated", nil, []string{set, set, lift, lift}, both},
		{"there is nothing to lift", nil, []string{lift}, ""},
		{"another reason", nil, []string{set, freezeScript(freeze("down")).Text}, "ann false slow; ann false down"},
		{"a freeze of an earlier release", scripttest.Files{hostFreeze: freeze("slow").Line() + "\n"}, []string{lift}, both},
		{"a damaged freeze", scripttest.Files{hostFreeze: "x\nlifted " + freeze("").Line()}, []string{lift}, "bob true "},
		{"a torn line", scripttest.Files{file: "frozen {"}, []string{set, lift}, both},
		{"the history can't be written", scripttest.Files{file: scripttest.Folder}, []string{set, lift}, ""},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			asRoot(h)
			h.Put(tt.files)
			for _, script := range tt.scripts {
				h.Output(script)
			}
			if got := events(h); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
	scripttest.Each(t, "a user has a history of their own", func(t *testing.T, h *scripttest.Host) {
		h.Output(set)
		h.Output(lift)
		if got := events(h); got != both || h.Exists(file) {
			t.Errorf("got %q", got)
		}
	})
	scripttest.Each(t, "the oldest lines make room", func(t *testing.T, h *scripttest.Host) {
		asRoot(h)
		h.Write(file, strings.Repeat("frozen "+freeze(strings.Repeat("x", 900)).Line()+"\n", 70))
		h.Output(set)
		kept := h.Read(file)
		if len(kept) > 40000 || len(kept) < 30000 || !strings.HasPrefix(kept, "frozen {") || !strings.HasSuffix(events(h), "x; ann false slow") {
			t.Errorf("the host keeps %d bytes, which begin with %.20q", len(kept), kept)
		}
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
