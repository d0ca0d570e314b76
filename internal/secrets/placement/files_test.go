package placement

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

const oldSystem = "/nix/store/old\n"

func TestFirstSecrets(t *testing.T) {
	onHosts(t, "each gets its text, owner and mode", func(t *testing.T, h *scriptHost) {
		h.StandIn("mount", "")
		h.Answer("readlink", "*/ns/mnt", "echo same", "*", `original "$@"`)
		s := setOf(
			file{name: "a", owner: "app", group: "web", mode: "440", text: "one\n"},
			file{name: "not-due", owner: "root", group: "root", mode: "400", text: "x"},
			file{name: "b", owner: "root", group: "7", mode: "400", text: "two"},
			file{name: "c", owner: "app", group: "root", mode: "640", text: "three", path: "/var/keys/c", units: []string{"app.service"}},
		)
		h.must(s.Place(t.Context(), h, []string{"a", "b", "c"}, ""))
		h.expect(tree{"a": "one\n", "b": "two", "/var/keys/c": "three", "c": absent, "not-due": absent, ".new": absent, ".late": absent, ".old/units": "app.service -\n"})
		for path, want := range map[string]fs.FileMode{Folder: 0o711, Folder + "/.old": 0o700, Folder + "/a": 0o440, Folder + "/b": 0o400, "/var/keys": 0o755, "/var/keys/c": 0o640} {
			if got := h.Mode(path); got != want {
				t.Errorf("%s has the mode %o, expected %o", path, got, want)
			}
		}
		want := []string{"mount -t ramfs -o mode=711,nosuid,nodev,noexec deploy-ssh " + Folder, "chown app:web ./.new/a", "chown root:7 ./.new/b", "chown app:root ./.new/c"}
		if diff := cmp.Diff(want, h.Calls("mount", "chown")); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
	onHosts(t, "root keeps them until their owners exist", func(t *testing.T, h *scriptHost) {
		h.Answer("systemd-run", "*--unit=deploy-ssh-owners * /bin/sh "+Folder+"/.own", "exit 1") // the unit runs already
		h.must(h.place(file{name: "a", owner: "later", group: "web", mode: "440"}, file{name: "b", owner: "app", group: "later", mode: "400"}))
		h.expect(tree{".late": "a later web 440\nb app later 400\n"})
		h.At(scripttest.Uptime+1, ": >/etc/later")
		h.Output(h.Read(Folder + "/.own"))
		want := []string{"chown 0:web ./.new/a", "chown app:0 ./.new/b", "chown later:web ./a", "chown app:later ./b"}
		if !slices.Equal(h.Calls("chown"), want) || len(h.Calls("systemd-run")) != 1 || h.Uptime() != scripttest.Uptime+1 {
			t.Errorf("after %d s: %q", h.Uptime()-scripttest.Uptime, h.Calls("chown", "systemd-run"))
		}
	})
}

func TestWhatPlaceKeeps(t *testing.T) {
	unfinished := tree{".old/text/a": "older", ".old/system": oldSystem, ".old/units": "app.service x\nother.service y\n"}
	for _, tt := range []struct {
		name, since, unit string
		before, after     tree
	}{
		{name: "a change", before: tree{".late": "x", ".new/a": "half"}, after: tree{
			".old/text/a": "old", ".old/system": oldSystem, ".old/units": "app.service first\n", ".old/running": "first\n", ".old/mixed": absent, ".late": absent,
		}},
		{name: "the same text", before: tree{"a": "new"}, after: tree{".old/units": ""}},
		{name: "a missing secret", before: tree{"a": absent}, after: tree{".old/text/a": absent, ".old/units": "app.service first\n", ".old/added": "a\n"}},
		{name: "a missing secret whose unit is down", unit: scripttest.Inactive, before: tree{"a": absent, ".old/added": "a\n"}, after: tree{".old/added": ""}},
		{name: "the unit is down", unit: scripttest.Inactive, after: tree{".old/units": "app.service -\n"}},
		{name: "after an unfinished change", before: unfinished, after: tree{".old/text/a": "older", ".old/mixed": "", ".old/units": "app.service first\nother.service y\n"}},
		{name: "after another system's change", before: tree{".old/text/a": "older", ".old/system": "/nix/store/other\n"}, after: tree{".old/text/a": "old", ".old/system": oldSystem}},
		{name: "after a rollback", before: tree{".old/again": "other.service y\n", ".old/text/a": "older", ".old/system": oldSystem},
			after: tree{".old/again": absent, ".old/text/a": "old", ".old/units": "app.service first\nother.service y\n"}},
		{name: "after the activation", since: "/nix/store/before", before: unfinished, after: tree{".old/system": "/nix/store/before\n", ".old/mixed": absent, ".old/running": absent}},
	} {
		onHosts(t, tt.name, func(t *testing.T, h *scriptHost) {
			h.put(tree{"a": "old", "/run/systemd/units/invocation:app.service": "-> first"})
			h.put(tt.before)
			h.SetUnits(units{"app.service": tt.unit})
			h.must(setOf(h.secret("a", "new")).Place(t.Context(), h, []string{"a"}, tt.since))
			h.expect(tree{"a": "new", ".old/placed": h.inode("a")})
			h.expect(tt.after)
		})
	}
	for unit, added := range map[string]string{"NRestarts=0": "a\n", "NRestarts=1": "a\n", "ActiveState=failed": ""} {
		onHosts(t, "a new secret for a unit with "+unit, func(t *testing.T, h *scriptHost) {
			h.SetUnits(units{"app.service": unit})
			h.must(h.place(h.secret("a", "new")))
			if got := h.Read(Folder + "/.old/added"); got != added {
				t.Errorf("the guard would remove %q, expected %q", got, added)
			}
		})
	}
	onHosts(t, "a unit starts meanwhile", func(t *testing.T, h *scriptHost) {
		h.SetUnitsOnStart(units{"app.service": "InvocationID=second"})
		h.StandIn("mv", `systemctl restart app.service; original "$@"`)
		h.must(h.place(h.secret("a", "new")))
		h.expect(tree{".old/units": "app.service second\n"})
	})
}

func TestAFailedPlaceReplacesNothing(t *testing.T) {
	for name, fault := range map[string]func(h *scriptHost){
		"the input is cut off":   func(h *scriptHost) { h.prelude = "printf newn >cut; exec 3<cut" },
		"other bytes arrive":     func(h *scriptHost) { h.prelude = "printf newNEW >cut; exec 3<cut" },
		"the second chown fails": func(h *scriptHost) { h.Answer("chown", "*/a", ":", "*/b", "exit 1") },
		"a folder is in the way": func(h *scriptHost) { h.Mkdir(Folder + "/b") },
		"systemd doesn't answer": func(h *scriptHost) { h.StandIn("systemctl", "exit 1") },
		"the old one isn't kept": func(h *scriptHost) { h.StandIn("ln", "exit 1") },
		"mv fails":               func(h *scriptHost) { h.Answer("mv", "* ./a", "exit 1", "*", `original "$@"`) },
	} {
		onHosts(t, name, func(t *testing.T, h *scriptHost) {
			h.put(tree{"a": "old"})
			fault(h)
			if h.place(h.secret("a", "new"), h.secret("b", "new")) == nil {
				t.Error("it succeeded")
			}
			h.expect(tree{"a": "old", ".new": absent})
		})
	}
}

func TestEveryScriptNeedsItsTurnAndOurFolder(t *testing.T) {
	for name, obstacle := range map[string]func(h *scriptHost){
		"another deploy holds the host":  func(h *scriptHost) { h.prelude = "hold_id=ours; hold() { return 75; }" },
		"another script acts":            func(h *scriptHost) { h.StandIn("flock", "exit 1") },
		"others can write to the folder": func(h *scriptHost) { h.must(os.Chmod(h.Path(Folder), 0o777)) },
	} {
		onHosts(t, name, func(t *testing.T, h *scriptHost) {
			files := tree{"a": "new", ".old/text/a": "old", ".old/system": oldSystem}
			h.put(files)
			obstacle(h)
			s := setOf(h.secret("a", "new"))
			_, settled := s.Settle(t.Context(), h, &Settling{})
			errs := []error{settled, h.place(h.secret("a", "newer")), s.Restore(t.Context(), h, ""), s.Tidy(t.Context(), h, false)}
			if slices.Contains(errs, nil) {
				t.Errorf("expected four errors, got %v", errs)
			}
			h.expect(files)
		})
	}
}

func TestWhatRestoreBringsBack(t *testing.T) {
	for _, tt := range []struct {
		name, next    string
		before, after tree
	}{
		{name: "the unit has not restarted", before: tree{".late": "x"}, after: tree{"a": "old", ".old/again": "", ".old/running": "", ".late": absent}},
		{name: "it has restarted", before: tree{".old/units": "app.service earlier\n"}, after: tree{"a": "old", ".old/again": "app.service first\n"}},
		{name: "after several changes", before: tree{".old/mixed": ""}, after: tree{"a": "old", ".old/again": "app.service first\n"}},
		{name: "a second time", before: tree{".old/again": "app.service x\n"}, after: tree{"a": "old", ".old/again": "app.service x\n"}},
		{name: "another system runs", before: tree{"/run/current-system": "-> /nix/store/new"}, after: tree{"a": "new", ".old/again": absent}},
		{name: "before the switch back", next: "/nix/store/old", before: tree{"/run/current-system": "-> /nix/store/new"}, after: tree{"a": "old"}},
		{name: "before a switch to a third system", next: "/nix/store/third", after: tree{"a": "new"}},
	} {
		onHosts(t, tt.name, func(t *testing.T, h *scriptHost) {
			h.put(tree{"a": "new", "added": "x", ".old/added": "added\n", ".old/text/a": "old", ".old/system": oldSystem, ".old/units": "app.service first\n"})
			h.put(tt.before)
			unproven := h.inode("a*")
			h.put(tree{".old/placed": unproven})
			h.must(setOf().Restore(t.Context(), h, tt.next))
			if tt.after["a"] == "old" {
				unproven = h.inode("added")
			}
			h.expect(tt.after)
			h.expect(tree{"added": "x", ".unproven": unproven})
		})
	}
	onHosts(t, "the timer removes one that a unit has done without", func(t *testing.T, h *scriptHost) {
		h.put(tree{"a": "new", "added": "x", "needed": "y", ".old/added": "added\n", ".old/text/a": "old", ".old/system": oldSystem})
		h.Output(setOf().RestoreScript(h, "/nix/store/old"))
		h.expect(tree{"a": "old", "added": absent, "needed": "y"})
	})
	onHosts(t, "a secret that was kept, but never replaced", func(t *testing.T, h *scriptHost) {
		h.put(tree{".old/text/a": "old", ".old/system": oldSystem})
		h.must(os.Link(h.Path(Folder+"/.old/text/a"), h.Path(Folder+"/a")))
		h.must(setOf().Restore(t.Context(), h, ""))
		h.expect(tree{"a": "old", ".old/text/a": absent})
	})
	onHosts(t, "after a reboot", func(t *testing.T, h *scriptHost) {
		s := setOf(h.secret("a", "new"))
		h.must(s.Restore(t.Context(), h, ""))
		h.must(s.Tidy(t.Context(), h, true))
		h.expect(tree{Folder: absent})
	})
}

func TestSecretsOutsideTheFolder(t *testing.T) {
	onHosts(t, "two changes and a rollback", func(t *testing.T, h *scriptHost) {
		h.put(tree{"/var/a": "old", "/var/b": "old", "/var/link": "-> /etc/other", "/etc/other": "other"})
		h.must(os.Chmod(h.Path("/var/a"), 0o440))
		h.must(h.place(h.secret("/var/a", "new"), h.secret("/var/b", "new"), h.secret("/var/link", "new")))
		h.must(h.place(h.secret("/var/a", "newer")))
		h.expect(tree{"/var/a": "newer", ".old/text/.outside" + h.Path("/var/link"): absent})
		h.Write("/var/b", "another tool's")
		h.must(setOf().Restore(t.Context(), h, ""))
		h.must(setOf().Tidy(t.Context(), h, true))
		h.expect(tree{"/var/a": "old", "/var/b": "another tool's", "/var/link": "new", "/etc/other": "other"})
		if left := h.Output("ls -A /var"); left != "a\nb\nlink\n" || h.Mode("/var/a") != 0o440 {
			t.Errorf("/var has %q, and a has the mode %o", left, h.Mode("/var/a"))
		}
		if !strings.HasSuffix(h.Read(Folder+"/.unproven"), " /var/link\n") {
			t.Error("the secret that stays counts as proven")
		}
		if !slices.ContainsFunc(h.Calls("chown"), func(call string) bool { return strings.HasSuffix(call, "/.kept") }) {
			t.Error("the old file has lost its owner")
		}
	})
	onHosts(t, "the new file is removed before a rollback", func(t *testing.T, h *scriptHost) {
		h.put(tree{"/var/a": "old"})
		h.must(h.place(h.secret("/var/a", "new")))
		h.must(os.Remove(h.Path("/var/a")))
		h.must(setOf().Restore(t.Context(), h, ""))
		h.expect(tree{"/var/a": "old"})
	})
	onHosts(t, "the temporary folder is open to others", func(t *testing.T, h *scriptHost) {
		h.StandIn("mktemp", "mkdir -m 777 /var/open && echo /var/open")
		if h.place(h.secret("/var/a", "new")) == nil || h.Exists("/var/a") {
			t.Error("the secret was written there")
		}
	})
}

func TestWhatTidyRemoves(t *testing.T) {
	cleaned := tree{"ab": "new", "a": absent, ".old": absent, ".new": absent, ".own": absent, ".unproven": absent}
	rolledBack := tree{"a": "extra", ".old": absent}
	for _, tt := range []struct {
		name, change, owner string
		back                bool
		after               tree // nil if it must refuse
	}{
		{name: "a good deploy", after: cleaned},
		{name: "the owner never came", owner: "later", after: cleaned},
		{name: "another text", change: "echo other >ab"},
		{name: "another text after a failed deploy", change: "echo other >ab", back: true},
		{name: "a missing secret", change: "rm ab"},
		{name: "another mode", change: "chmod 666 ab"},
		{name: "another deploy has rolled back", change: "stat -c %i ab >.unproven"},
		{name: "a failed deploy", change: "stat -c %i ab >.unproven", back: true, after: rolledBack},
		{name: "the old secrets are back", change: "echo old >ab; : >.old/again", back: true, after: rolledBack},
	} {
		onHosts(t, tt.name, func(t *testing.T, h *scriptHost) {
			before := tree{"a": "extra", ".maps/a,": "", ".old/text/ab": "old", ".new/x": "", ".own": ""}
			h.put(before)
			h.put(tree{"ab": "new"})
			h.Output("cd " + Folder + "; stat -c %i ab >.old/placed; " + tt.change)
			secret := h.secret("ab", "new")
			if tt.owner != "" {
				secret.owner = tt.owner
			}
			err := setOf(secret).Tidy(t.Context(), h, tt.back)
			if tt.after == nil {
				if !Foreign(err) {
					t.Errorf("expected a refusal, got %v", err)
				}
				h.expect(before)
				return
			}
			h.must(err)
			h.expect(tt.after)
			if tt.back {
				h.expect(tree{".unproven": h.inode("ab")})
			}
		})
	}
	onHosts(t, "the last secret, and then nothing without the folder", func(t *testing.T, h *scriptHost) {
		h.Answer("umount", Folder, ":")
		h.put(tree{"a": "extra", ".maps/a,": "", "/var/key": "text"})
		for range 2 {
			h.must(setOf(h.secret("/var/key", "text")).Tidy(t.Context(), h, false))
			h.expect(tree{Folder: absent, "/var/key": "text"})
		}
		if len(h.Calls("umount")) != 1 {
			t.Error("the folder stays mounted")
		}
	})
}
