package probe

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

const wanted = "/nix/store/00000000000000000000000000000000-nixos-system-web1"

// The real script, run by the real sh of this machine, gives an answer that parses.
func TestObserveHere(t *testing.T) {
	out, err := exec.Command("/bin/sh", "-c", Observe(wanted)).Output()
	if err != nil {
		t.Fatalf("observe: %v\n%s", err, out)
	}
	h, err := host.Parse(out)
	if err != nil {
		t.Fatalf("Parse: %v\n%s", err, out)
	}
	if h.UID != os.Getuid() || h.BootID == "" || h.Machine == "" {
		t.Errorf("observe here: uid %d, boot id %q, machine %q", h.UID, h.BootID, h.Machine)
	}
	if h.Valid {
		t.Error("a path that does not exist is valid")
	}
}

// So does the one that asks for the past as well.
func TestObserveAllHere(t *testing.T) {
	out, err := exec.Command("/bin/sh", "-c", ObserveAll(wanted)).Output()
	if err != nil {
		t.Fatalf("observe: %v\n%s", err, out)
	}
	if _, err := host.Parse(out); err != nil || !strings.Contains(string(out), "\nhistory yes\n") {
		t.Fatalf("Parse: %v\n%s", err, out)
	}
}

// The files of a toplevel end without a newline.
func TestFirstLine(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"open": "systemd 2", "closed": "b\nc\n", "empty": ""} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script := hostFunctions + "cd '" + dir + "'\nfirst_line open open; first_line closed closed; first_line empty empty; first_line none none; true"
	out, err := exec.Command("/bin/sh", "-c", script).CombinedOutput()
	if got := string(out); err != nil || got != "open systemd 2\nclosed b\n" {
		t.Errorf("%v, %q", err, got)
	}
}

// Where the links of a host lead, and what of a wanted system would need a reboot.
func TestLinks(t *testing.T) {
	const kernel, other = "kernel-6.12", "kernel-6.18?"
	for _, tt := range []struct {
		name string
		// booted and wanted are the files of the two systems; a value with a slash in
		// front is a link into the store, any other one is text.
		booted, wanted map[string]string
		want           string
	}{
		{"no kernels, as in a container", map[string]string{}, map[string]string{}, ""},
		{"the same", map[string]string{"kernel": "/" + kernel, "kernel-params": "quiet"}, map[string]string{"kernel": "/" + kernel, "kernel-params": "quiet\n"}, ""},
		{"another kernel", map[string]string{"kernel": "/" + kernel, "initrd": "/i"}, map[string]string{"kernel": "/" + other, "initrd": "/i"}, "needs-reboot kernel\n"},
		{"an initrd of one alone", map[string]string{"kernel": "/" + kernel}, map[string]string{"kernel": "/" + kernel, "initrd": "/i"}, "needs-reboot initrd\n"},
		{"all", map[string]string{"kernel": "/" + kernel, "initrd": "/i", "kernel-modules": "/m", "kernel-params": "a"},
			map[string]string{"kernel": "/" + other, "initrd": "/j", "kernel-modules": "/n", "kernel-params": "b"},
			"needs-reboot kernel\nneeds-reboot initrd\nneeds-reboot kernel-modules\nneeds-reboot kernel-params\n"},
		{"parameters alone", map[string]string{"kernel": "/" + kernel, "kernel-params": "a"}, map[string]string{"kernel": "/" + kernel}, "needs-reboot kernel-params\n"},
		{"a link is not read", map[string]string{"kernel": "/" + kernel}, map[string]string{"kernel": "/" + kernel, "kernel-params": "/device"}, ""},
		{"the wanted one is not there", map[string]string{"kernel": "/" + kernel}, nil, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			root := t.TempDir()
			store := filepath.Join(root, "nix/store")
			place := func(path, target string) {
				t.Helper()
				err := os.MkdirAll(filepath.Dir(path), 0o755)
				if err == nil && target != "" && target[0] == '/' {
					err = os.Symlink(target, path)
				} else if err == nil {
					err = os.WriteFile(path, []byte(target), 0o600)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			for name, files := range map[string]map[string]string{"booted": tt.booted, "wanted": tt.wanted} {
				if files != nil {
					place(filepath.Join(store, name, "nixos-version"), "x")
				}
				for file, text := range files {
					if text[0] == '/' {
						if _, err := os.Stat(store + text); err != nil {
							place(store+text, "x")
						}
						text = store + text
					}
					place(filepath.Join(store, name, file), text)
				}
			}
			place(filepath.Join(root, "run/booted-system"), filepath.Join(store, "booted"))
			place(filepath.Join(root, "run/current-system"), filepath.Join(store, "gone"))
			place(filepath.Join(root, "nix/var/nix/profiles/system-7-link"), filepath.Join(store, "booted"))
			place(filepath.Join(root, "nix/var/nix/profiles/system"), filepath.Join(root, "nix/var/nix/profiles/system-7-link"))
			want := "booted " + store + "/booted\nprofile " + store + "/booted\n"
			if params := tt.booted["kernel-params"]; params != "" {
				want = "booted-kernel-params " + params + "\n" + want
			}
			for _, part := range []string{"kernel", "initrd", "kernel-modules"} {
				if target := tt.booted[part]; target != "" {
					want += "booted-" + part + " " + store + target + "\n"
				}
			}
			want += tt.want
			for _, sh := range tooltest.Shells(t) {
				cmd := exec.Command(sh, "-c", hostFunctions+"\nlinks '"+filepath.Join(store, "wanted")+"'")
				cmd.Env = append(os.Environ(), "root="+root)
				out, err := cmd.CombinedOutput()
				if diff := cmp.Diff(want, string(out)); diff != "" || err != nil {
					t.Errorf("%s: %v (-want +got):\n%s", sh, err, diff)
				}
			}
		})
	}
}

// A link that goes while it is followed makes no other one's target its own.
func TestLinksThatGo(t *testing.T) {
	root, bin := t.TempDir(), t.TempDir()
	for _, path := range []string{"run/current-system", "run/booted-system", "nix/var/nix/profiles/system"} {
		if err := os.MkdirAll(filepath.Join(root, path), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	readlink := "#!/bin/sh\nprintf '%s\\n' \"$3\" \"$4\"\nexit 1\n" // nothing of the first one
	if err := os.WriteFile(filepath.Join(bin, "readlink"), []byte(readlink), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, sh := range tooltest.Shells(t) {
		cmd := exec.Command(sh, "-c", hostFunctions+"\nlinks /wanted")
		cmd.Env = append(os.Environ(), "root="+root, "PATH="+bin+":"+os.Getenv("PATH"))
		if out, err := cmd.CombinedOutput(); err != nil || len(out) != 0 {
			t.Errorf("%s said %q, %v", sh, out, err)
		}
	}
}

// What anybody on the host can shape stays on its line.
func TestSayStaysOnItsLine(t *testing.T) {
	out, err := exec.Command("sh", "-c", hostFunctions+"\nsay lock-holder 'pid 7 (x\nrunning /nix/store/evil\n)'").Output()
	if err != nil || strings.Count(string(out), "\n") != 1 {
		t.Errorf("say printed %q, %v", out, err)
	}
}

// said are the names of facts in a script, as say and first_line print them.
var said = regexp.MustCompile(`(?m)\b(?:say|first_line \S+) ([a-z-]+)(?: |$)`)

// Each line that a script prints has a row in package host, without which the whole answer would
// be refused.
func TestHostKnowsEveryFact(t *testing.T) {
	all := said.FindAllStringSubmatch(ObserveEarlier(0, "")+unitFunctions, -1)
	if len(all) < 25 {
		t.Fatalf("only %d facts were found in the scripts", len(all))
	}
	for _, match := range all {
		if match[1] == "alive" {
			continue // a sign of life while a run waits, for package activate
		}
		if _, err := host.Parse([]byte(match[1] + " x\nobserved yes\n")); err != nil && strings.Contains(err.Error(), "unexpected") {
			t.Errorf("%s: %v", match[1], err)
		}
	}
}

// environment.etc writes a machine id without a final newline.
func TestIdentify(t *testing.T) {
	file := filepath.Join(t.TempDir(), "id")
	for content, want := range map[string]bool{"abc\n": true, "abc": true, "": false} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.CommandContext(t.Context(), "sh", "-c", strings.ReplaceAll(Identify, "/etc/machine-id", file)).Output()
		if err != nil || strings.Contains(string(out), "machine-id abc\n") != want {
			t.Errorf("with %q: %s%v", content, out, err)
		}
	}
}
