package placement

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

const system = "/nix/store/00000000000000000000000000000000-nixos-system-web1"

// here is this machine as a host, with a root folder of its own.
type here struct {
	*remote.Runner
	root string
	// paths are those of secrets outside the folder.
	paths map[string]string
}

func newHost(t *testing.T) here {
	t.Helper()
	tooltest.Need(t, "flock", "getent")
	h := here{remote.New(remotetest.Here{}, remote.Settings{}), t.TempDir(), nil}
	t.Cleanup(h.Close)
	// Where a folder can't be mounted in, the one that is there is used.
	if err := os.MkdirAll(h.folder(), 0o711); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(h.folder(), 0o711); err != nil {
		t.Fatal(err)
	}
	h.runs(t, "old")
	return h
}

func (h here) folder() string { return filepath.Join(h.root, Folder) }

// runs makes the host run a system.
func (h here) runs(t *testing.T, name string) {
	t.Helper()
	link := filepath.Join(h.root, "run/current-system")
	_ = os.Remove(link)
	if err := os.Symlink("/"+name, link); err != nil {
		t.Fatal(err)
	}
}

// wants are secrets of the host, each "TEXT" or "TEXT of OWNER".
func (h here) wants(texts map[string]string) *Set {
	s := &Set{salt: "salt", root: h.root}
	for _, name := range []string{"a", "b", "c"} {
		if text, ok := texts[name]; ok {
			text, owner, owned := strings.Cut(text, " of ")
			if !owned {
				owner = strconv.Itoa(os.Getuid())
			}
			s.files = append(s.files, file{name: name, owner: owner, group: strconv.Itoa(os.Getgid()), mode: "400", path: h.paths[name], text: text})
		}
	}
	return s
}

// observe is what a probe sees.
func (h here) observe(t *testing.T, s *Set) host.Host {
	t.Helper()
	var out bytes.Buffer
	if err := h.Run(t.Context(), remote.Script{Text: s.Ask() + probe.Observe(system), Output: &out}); err != nil {
		t.Fatal(err)
	}
	seen, err := host.Parse(out.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	return seen
}

// states are the secrets that a probe sees, and one without a name if they are open.
func (h here) states(t *testing.T, s *Set) []host.Secret {
	t.Helper()
	seen := h.observe(t, s)
	if seen.SecretsOpen {
		seen.Secrets = append(seen.Secrets, host.Secret{Name: "", State: "open"})
	}
	return seen.Secrets
}

func (h here) sees(t *testing.T, s *Set, want string) {
	t.Helper()
	var got []string
	for _, secret := range h.states(t, s) {
		got = append(got, strings.TrimSpace(fmt.Sprint(secret.State, " ", secret.Name)))
	}
	if diff := cmp.Diff(want, strings.Join(got, ", ")); diff != "" {
		t.Errorf("states (-want +got):\n%s", diff)
	}
}

func (h here) place(t *testing.T, s *Set) {
	t.Helper()
	if err := s.Place(t.Context(), h, s.Due(h.states(t, s), false), ""); err != nil {
		t.Fatal(err)
	}
}

// Who ends a deploy leaves alone what another one has placed since, and what the host has noted for that.
func TestTidyAfterAnotherDeploy(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	ours, theirs := h.wants(map[string]string{"a": "ours"}), h.wants(map[string]string{"a": "theirs"})
	h.place(t, ours)
	h.place(t, theirs)
	if err := ours.Tidy(t.Context(), h, false); !Foreign(err) {
		t.Errorf("got %v, want to hear that nothing was removed", err)
	}
	h.sees(t, theirs, "same a, open")
	if err := theirs.Tidy(t.Context(), h, false); err != nil {
		t.Fatal(err)
	}
	h.sees(t, theirs, "same a")
}

// A deploy goes back while another one brings the same text. Neither leaves the other with a false success.
func TestWayBackBesideAnotherDeploy(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	s := h.wants(map[string]string{"a": "a"})
	h.place(t, s)
	if err := s.Restore(t.Context(), h, ""); err != nil {
		t.Fatal(err)
	}
	if err := s.Tidy(t.Context(), h, false); !Foreign(err) {
		t.Errorf("a good end after the other's way back: %v, want to hear of it", err)
	}
	h.place(t, s)
	if err := s.Tidy(t.Context(), h, true); err != nil {
		t.Fatal(err)
	}
	h.sees(t, s, "unproven a")
}

// The owner of a secret opens it to everybody after the restarts.
func TestTidyAfterAChangeOfMode(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	s := h.wants(map[string]string{"a": "a"})
	h.place(t, s)
	if err := os.Chmod(filepath.Join(h.folder(), "a"), 0o666); err != nil {
		t.Fatal(err)
	}
	if err := s.Tidy(t.Context(), h, false); !Foreign(err) {
		t.Errorf("got %v, want to hear of it", err)
	}
}

// A host that goes back by itself doesn't tidy up. The next good deploy does, also if it places nothing.
func TestTidyAfterTheHostWentBack(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	one, two := h.wants(map[string]string{"a": "a"}), h.wants(map[string]string{"a": "a", "b": "b"})
	h.place(t, one)
	if err := one.Tidy(t.Context(), h, false); err != nil {
		t.Fatal(err)
	}
	h.place(t, two)
	if err := errors.Join(two.Restore(t.Context(), h, ""), one.Tidy(t.Context(), h, false)); err != nil {
		t.Fatal(err)
	}
	h.sees(t, one, "same a")
}

// A reboot removes the secrets. Whoever places them again, and then goes back, must not take them from the old system.
func TestRestoreAfterAReboot(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	first, second := h.wants(map[string]string{"a": "a", "b": "b"}), h.wants(map[string]string{"a": "A", "b": "b"})
	h.place(t, first) // and a unit failed, so nobody tidies up
	h.place(t, second)
	if err := second.Restore(t.Context(), h, ""); err != nil {
		t.Fatal(err)
	}
	h.sees(t, first, "unproven a, unproven b, open")
}

// The timer of a killed deploy can roll back when the next deploy has already placed its secrets.
func TestRestoreByTimer(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name                 string
		activated, overtaken bool
		want                 string
	}{
		{name: "before the activation", want: "changed a, unproven b, open"},
		{name: "after the activation", activated: true, want: "changed a, unproven b, open"},
		{name: "during the next deploy", activated: true, overtaken: true, want: "same a, same b, open"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHost(t)
			good, killed := h.wants(map[string]string{"a": "1"}), h.wants(map[string]string{"a": "2", "b": "2"})
			h.place(t, good)
			if err := good.Tidy(t.Context(), h, false); err != nil {
				t.Fatal(err)
			}
			h.place(t, killed)
			last := killed
			if tt.activated {
				h.runs(t, "new")
			}
			if tt.overtaken {
				last = h.wants(map[string]string{"a": "3", "b": "2"})
				h.place(t, last)
			}
			if err := h.Run(t.Context(), remote.Script{Text: killed.RestoreScript(h, "/old")}); err != nil {
				t.Fatal(err)
			}
			h.sees(t, last, tt.want)
		})
	}
}

// A secret without a proven text to go back to stays unproven through each failure, until a deploy ends well with it.
func TestUnproven(t *testing.T) {
	t.Parallel()
	t.Run("in the folder", func(t *testing.T) { unproven(t, nil) })
	t.Run("outside", func(t *testing.T) { unproven(t, map[string]string{"a": "/keys/a", "b": "/keys/deep/b"}) })
}

func unproven(t *testing.T, paths map[string]string) {
	t.Parallel()
	h := newHost(t)
	h.paths = paths
	end := func(s *Set, back bool) {
		t.Helper()
		if back {
			if err := s.Restore(t.Context(), h, ""); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.Tidy(t.Context(), h, back); err != nil {
			t.Fatal(err)
		}
	}
	doubts := func(s *Set, want bool) {
		t.Helper()
		if got := h.observe(t, s).SecretsUnproven; got != want {
			t.Errorf("a way back would leave an unproven secret: %t, want %t", got, want)
		}
	}
	one, two := h.wants(map[string]string{"a": "a"}), h.wants(map[string]string{"a": "a", "b": "b"})
	other := h.wants(map[string]string{"a": "A", "b": "B"})
	h.place(t, one)
	doubts(one, true)
	end(one, false)
	h.place(t, h.wants(map[string]string{"a": "A"}))
	doubts(one, false)
	end(one, true)
	for _, failed := range []*Set{two, two, other} {
		h.place(t, failed)
		end(failed, true)
		h.sees(t, two, "same a, unproven b")
		doubts(other, true)
	}
	h.place(t, two)
	h.sees(t, two, "same a, same b, open")
	end(two, false)
	h.sees(t, two, "same a, same b")
	doubts(two, false)

	// The texts of the old system are gone when a second change follows on the new one.
	h.place(t, h.wants(map[string]string{"a": "A", "b": "b"}))
	h.runs(t, "new")
	h.place(t, other)
	end(other, true)
	h.sees(t, h.wants(map[string]string{"a": "A", "b": "b"}), "unproven a, same b")

	end(h.wants(nil), false)
	if paths != nil { // another map may declare a file outside the folder, so the doubt lasts as long as that file
		h.sees(t, h.wants(map[string]string{"a": "A", "b": "b"}), "unproven a, same b")
		if err := os.Remove(h.root + paths["a"]); err != nil {
			t.Fatal(err)
		}
		end(h.wants(nil), false)
	}
	if _, err := os.Stat(h.folder()); !os.IsNotExist(err) {
		t.Errorf("the folder outlasts its secrets: %v", err)
	}
}

// Another tool has brought a file, and goes on to replace it between our deploys.
func TestOutsideWithAnotherTool(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	h.paths = map[string]string{"a": "/key"}
	key, other := filepath.Join(h.root, "key"), filepath.Join(h.root, "other")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	uploads := func(text string) { must(errors.Join(os.WriteFile(other, []byte(text), 0o400), os.Rename(other, key))) }
	with := func(text string) *Set { return h.wants(map[string]string{"a": text}) }
	uploads("first")
	h.sees(t, with("first"), "same a")
	h.place(t, with("ours"))
	uploads("second")
	h.place(t, with("ours"))
	must(with("ours").Restore(t.Context(), h, ""))
	h.sees(t, with("second"), "same a, open")
	h.place(t, with("ours"))
	uploads("third")
	must(with("ours").Restore(t.Context(), h, ""))
	h.sees(t, with("third"), "same a, open")

	// A link is replaced, and what it leads to stays as it is.
	must(errors.Join(os.Rename(key, other), os.Symlink(other, key)))
	h.sees(t, with("third"), "missing a, open")
	h.place(t, with("ours"))
	must(with("ours").Tidy(t.Context(), h, false))
	h.sees(t, with("ours"), "same a")
	if text, err := os.ReadFile(other); string(text) != "third" {
		t.Errorf("the link's target has %q, %v", text, err)
	}

	// Without the folder, as after a reboot, the end of a deploy still compares.
	must(with("ours").Tidy(t.Context(), h, false))
	if err := with("third").Tidy(t.Context(), h, false); !Foreign(err) {
		t.Errorf("got %v, want to hear of another text", err)
	}
}

// A deploy can be cut off when the old secrets are kept, and none is replaced yet.
func TestRestoreBeforeTheChange(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	s := h.wants(map[string]string{"a": "a"})
	h.place(t, s)
	if err := s.Tidy(t.Context(), h, false); err != nil {
		t.Fatal(err)
	}
	kept := filepath.Join(h.folder(), ".old/text")
	if err := os.MkdirAll(kept, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(h.folder(), ".old/system"), []byte("/old\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Link(filepath.Join(h.folder(), "a"), filepath.Join(kept, "a")); err != nil {
		t.Fatal(err)
	}
	if err := s.Restore(t.Context(), h, ""); err != nil {
		t.Fatal(err)
	}
	h.sees(t, s, "same a, open")
}

// What systemctl says about units, and what that means.
func TestDescribeUses(t *testing.T) {
	t.Parallel()
	bin := t.TempDir()
	shown := `LoadState=loaded
ActiveState=active
SubState=running
InvocationID=1
ConditionResult=yes
ConditionTimestampMonotonic=1
Type=simple
Result=success
NRestarts=0

NRestarts=7
LoadState=loaded
ActiveState=active
InvocationID=2

NRestarts=7
LoadState=loaded
ActiveState=activating
SubState=auto-restart
InvocationID=3

LoadState=loaded
ActiveState=inactive
SubState=dead
ConditionResult=yes
ConditionTimestampMonotonic=1
Type=oneshot
RemainAfterExit=no
Result=success
InvocationID=4

LoadState=loaded
ActiveState=inactive
SubState=dead
ConditionResult=no
ConditionTimestampMonotonic=1

LoadState=not-found
ActiveState=inactive
SubState=dead
ConditionTimestampMonotonic=0
`
	if err := os.WriteFile(filepath.Join(bin, "systemctl"), []byte("#!/bin/sh\ncat <<'END'\n"+shown+"END\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "sh", "-c", "PATH="+bin+":$PATH\n"+scripts.Program("states.sh", nil).String()+"describe_uses a b c d e f && ! describe_uses a b c d e f g 2>&1 >/dev/null").CombinedOutput()
	want := "a active 1\nb restarting 2\nc failed 3\nd done 4\ne skipped -\nf absent -\nsystemd does not describe g\n"
	if diff := cmp.Diff(want, string(out)); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func TestPlace(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	all := ""
	for b := range 256 {
		all += string([]byte{byte(b)})
	}
	// A secret whose owner doesn't exist yet goes to root, which only root can do.
	third, state := "c of no-such-user", "late c"
	if os.Getuid() != 0 {
		third, state = "c", "same c"
	}
	first := h.wants(map[string]string{"a": all, "b": "", "c": third})
	h.sees(t, first, "missing a, missing b, missing c")
	h.place(t, first)
	h.sees(t, first, "same a, same b, "+state+", open")
	if text, err := os.ReadFile(filepath.Join(h.folder(), "a")); err != nil || string(text) != all {
		t.Errorf("%q, %v", text, err)
	}
	if err := first.Tidy(t.Context(), h, false); err != nil {
		t.Fatal(err)
	}
	h.sees(t, first, "same a, same b, "+state)

	second := h.wants(map[string]string{"a": all + "\n", "b": "b"})
	h.sees(t, second, "changed a, changed b, extra c")
	h.place(t, second)
	h.sees(t, second, "same a, same b, extra c, open")
	for range 2 {
		if err := second.Restore(t.Context(), h, ""); err != nil {
			t.Fatal(err)
		}
		h.sees(t, first, "same a, same b, "+state+", open")
	}
	if err := second.Tidy(t.Context(), h, true); err != nil {
		t.Fatal(err)
	}
	h.sees(t, first, "same a, same b, "+state)
	h.place(t, second)
	h.runs(t, "new")
	if err := second.Restore(t.Context(), h, ""); err != nil {
		t.Fatal(err)
	}
	h.sees(t, second, "unproven a, unproven b, extra c, open")
	h.place(t, second)
	if err := second.Tidy(t.Context(), h, false); err != nil {
		t.Fatal(err)
	}
	h.sees(t, second, "same a, same b")
	none := h.wants(nil)
	if err := none.Tidy(t.Context(), h, false); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(h.folder()); !os.IsNotExist(err) {
		t.Errorf("the folder is still there: %v", err)
	}
}

// The old owner writes into a secret between the probe and the placement.
func TestNewOwnerGetsTheDeployersText(t *testing.T) {
	h := newHost(t)
	set := h.wants(map[string]string{"a": "right"})
	h.place(t, set)
	file := filepath.Join(h.folder(), "a")
	if err := os.Chmod(file, 0o666); err != nil {
		t.Fatal(err)
	}
	due := set.Due(h.states(t, set), false)
	if err := os.WriteFile(file, []byte("wrong"), 0); err != nil {
		t.Fatal(err)
	}
	if err := set.Place(t.Context(), h, due, ""); err != nil {
		t.Fatal(err)
	}
	h.sees(t, set, "same a, open")
}
