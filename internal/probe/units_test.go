package probe

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// listed is what systemctl lists, from its version 257.
const listed = `app.service          loaded    active   running App
other.service        loaded    active   running Other
x-y\x2dz@a.service   loaded    active   running Instance
named.service        loaded    active   running Reloaded
unlinked.service     loaded    active   running Restarted after the look at the links
slow.service         loaded    activating start Starts
stopped.service      loaded    inactive dead    Ran before
same.service         loaded    inactive dead    As before
edited@b.service     loaded    inactive dead    As before, with new files
failed.service       loaded    failed   failed  Failed
session-c1.scope     loaded    active   running Session
missing.service      not-found inactive dead    missing.service
multi-user.target    loaded    active   active  Multi-User System
`

// Units are described only where the description matters, in any shell.
func TestUnitStates(t *testing.T) {
	const (
		note = `/old /new
was-failed.service
app.service LoadState=loaded ActiveState=active SubState=running InvocationID=1
other.service LoadState=loaded ActiveState=active SubState=running InvocationID=2
x-y\x2dz@a.service LoadState=loaded ActiveState=active SubState=running InvocationID=9
named.service LoadState=loaded ActiveState=active SubState=running InvocationID=4
stopped.service LoadState=loaded ActiveState=active SubState=running InvocationID=5
same.service LoadState=loaded ActiveState=inactive SubState=dead
edited@b.service LoadState=loaded ActiveState=inactive SubState=dead
multi-user.target LoadState=loaded ActiveState=active SubState=active
`
		all = "app.service other.service x-y\\x2dz@a.service named.service unlinked.service slow.service stopped.service same.service edited@b.service failed.service multi-user.target"
	)
	dir := t.TempDir()
	files := map[string]string{
		"failed-before": "", "log": "reloading the following units: gone.service, named.service\n",
		"bin/systemctl": "#!/bin/sh\ncase $* in *list-units) cat <<'END' ;;\n" + listed + "END\n*) while [ \"$1\" != -- ]; do shift; done; shift\n" +
			"for unit; do printf 'Type=simple\\nNRestarts=0\\nId=%s\\nWantedBy=a.target %s\\nLoadState=loaded\\nJob=\\n\\n' \"$unit\" \"$wanted_by\"; done ;; esac\n",
		"bin/journalctl": "#!/bin/sh\necho app.service\n", "machine-id": "m1\n", "journal/m1/system.journal": "",
		"old/etc/systemd/system/same.service": "1", "new/etc/systemd/system/wants/x": "1",
		"new/etc/systemd/system/edited@.service.d/more.conf": "1",
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Link(filepath.Join(dir, "old/etc/systemd/system/same.service"), filepath.Join(dir, "new/etc/systemd/system/same.service")); err != nil {
		t.Fatal(err)
	}
	links := filepath.Join(dir, "units")
	if err := os.Mkdir(links, 0o700); err != nil {
		t.Fatal(err)
	}
	for unit, run := range map[string]string{"app": "1", "other": "3", `x-y\x2dz@a`: "9", "named": "4", "slow": "6"} {
		path := links + "/invocation:" + unit + ".service"
		if err := os.Symlink(run, path); err != nil {
			t.Fatal(err)
		}
		started := "1 hour ago"
		if unit == `x-y\x2dz@a` { // This one has just started, however long the test takes.
			started = "1 hour"
		}
		if out, err := exec.Command("touch", "-h", "-d", started, path).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	functions := strings.NewReplacer("/run/deploy-ssh/", dir+"/", "/run/systemd/units", links, "/run/log/journal", dir+"/journal", "/etc/machine-id", dir+"/machine-id").Replace(unitFunctions)
	for _, tt := range []struct{ name, which, note, needy, want string }{
		{"those that have just started", "recent", note, "", `app.service x-y\x2dz@a.service unlinked.service slow.service failed.service`},
		{"after an activation", "changed", strings.ReplaceAll(note, "/", dir+"/"), "", `app.service other.service x-y\x2dz@a.service named.service unlinked.service slow.service stopped.service edited@b.service failed.service`},
		{"without a note", "changed", "", "", strings.ReplaceAll(all, " multi-user.target", "")},
		{"all", "all", note, "", all},
		{"what needs them, too", "recent", note, "other.service", `app.service x-y\x2dz@a.service unlinked.service slow.service failed.service other.service`},
	} {
		if err := os.WriteFile(filepath.Join(dir, "failed-before"), []byte(tt.note), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, sh := range tooltest.Shells(t) {
			cmd := exec.Command(sh, "-c", functions+"\nlog="+dir+"/log\nread_states "+tt.which+` && printf '%s\n' "$states"`)
			cmd.Env = append(os.Environ(), "PATH="+dir+"/bin:"+os.Getenv("PATH"), "wanted_by="+tt.needy)
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Errorf("%s in %s: %v", tt.name, sh, err)
			}
			var described []string
			for line := range strings.Lines(string(out)) {
				name, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
				if strings.HasPrefix(rest, "Type=simple WantedBy=a.target") && strings.HasSuffix(rest, " LoadState=loaded") {
					described = append(described, name)
				} else if !strings.HasPrefix(rest, "LoadState=loaded ActiveState=") {
					t.Errorf("%s in %s: unexpected line %q", tt.name, sh, line)
				}
			}
			if diff := cmp.Diff(strings.ReplaceAll(tt.want, `\\`, `\`), strings.Join(described, " ")); diff != "" {
				t.Errorf("%s in %s (-want +got):\n%s", tt.name, sh, diff)
			}
		}
	}
}
