package danger

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

var graphCases = []ruleCase{
	{"a service before local file systems", "ordering-cycle", []edit{unit("a.service", "Before=local-fs.target", "multi-user.target")}},
	{"the same without default dependencies", "", []edit{unit("a.service", noDefaults+"Before=local-fs.target", "multi-user.target")}},
	{"the same, but never started", "", []edit{unit("a.service", "Before=local-fs.target")}},
	{"a service after its own target", "", []edit{unit("a.service", "After=multi-user.target", "multi-user.target")}},
	{"a cycle with the network", "ordering-cycle", []edit{unit("a.service", "Before=network.target\nAfter=sshd.service", "multi-user.target")}},
	{"a cycle of two applications", "", []edit{unit("a.service", "After=b.service", "multi-user.target"), unit("b.service", "After=a.service", "a.service")}},
	{"a mount after a service", "ordering-cycle", []edit{add(fstab, "/dev/sdc /x ext4 x-systemd.requires=sshd.service")}},
	{"an optional mount after a service", "", []edit{add(fstab, "/dev/sdc /x ext4 nofail,x-systemd.requires=sshd.service")}},
	{"NFS after a service", "", []edit{add(fstab, "nas:/x /x nfs x-systemd.requires=sshd.service")}},
	{"a bind mount of NFS", "ordering-cycle", []edit{unit("up.service", "", "network-online.target"), add(fstab, "nas:/x /x nfs defaults\n/x/a /srv none bind")}},
}

func TestGraphRules(t *testing.T) { check(t, graphCases) }

// systemd itself must find a cycle in exactly those random systems in which we do.
func TestCyclesAgainstSystemd(t *testing.T) {
	tooltest.Slow(t)
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip(err)
	}
	random, outcomes := rand.New(rand.NewPCG(1, 2)), map[bool]int{}
	own := []string{"a.service", "b.service", "a.socket", "b.timer", "c.target", "x.mount"}
	others := append([]string{"multi-user.target", "sysinit.target", "local-fs.target", "network.target", "sshd.service"}, own...)
	bodies := map[string]string{
		".service": "[Service]\nExecStart=/bin/sh\n", ".socket": "[Socket]\nListenStream=/run/a\n", ".timer": "[Timer]\nOnBootSec=1\n",
		".mount": "[Mount]\nWhat=none\nWhere=/x\nType=ramfs\n",
	}
	for range 100 {
		s, dir := usual().New, t.TempDir()
		s.Files = nil
		s.setUnit("multi-user.target", s.Units["multi-user.target"].Text+"Wants=sshd.service "+strings.Join(own, " ")+"\n")
		for _, name := range own {
			key := []string{"After", "Before", "Description", "Description"}[random.IntN(4)]
			s.setUnit(name, fmt.Sprintf("%s=%s\nDefaultDependencies=%t\n", key, others[random.IntN(len(others))], random.IntN(3) > 0))
		}
		delete(s.Units, "default.target")
		for name, u := range s.Units {
			s.setUnit(name, "[Unit]\n"+u.Text+bodies[filepath.Ext(name)])
			if err := os.WriteFile(filepath.Join(dir, name), []byte(s.Units[name].Text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		verify := exec.CommandContext(t.Context(), "systemd-analyze", "verify", "--man=no", "multi-user.target")
		verify.Env = append(os.Environ(), "SYSTEMD_UNIT_PATH="+dir, "XDG_RUNTIME_DIR="+dir)
		said, _ := verify.CombinedOutput() // its status doesn't tell a cycle from other complaints
		s.reread()
		order, cyclic := s.bootGraph().ordering(), false
		for name := range order {
			cyclic = cyclic || order.cycle(name) != nil
		}
		if cyclic != strings.Contains(string(said), "ordering cycle") {
			t.Fatalf("we find a cycle: %t, in %v\nsystemd says: %s", cyclic, s.Units, said)
		}
		outcomes[cyclic]++
	}
	if min(outcomes[true], outcomes[false]) < 20 {
		t.Errorf("the systems are too much alike: %v", outcomes)
	}
}

// The expectations follow systemd.mount(5), systemd.exec(5) and their sections "Automatic Dependencies".
func TestBootOrder(t *testing.T) {
	wanted := func(name, text string) edit { return unit(name, text, "multi-user.target") }
	disk := func(options string) edit { return add(fstab, "/dev/sdc /x ext4 "+options) }
	for _, tt := range []struct {
		unit, waitsFor, butNotFor string
		edits                     []edit
	}{
		{"a.service", "sysinit.target basic.target", "data.mount", []edit{wanted("a.service", "")}},
		{"a.service", "sshd.service data.mount", "", []edit{wanted("a.service", "After=sshd.service \\\n data.mount")}},
		{"a.service", "basic.target", "", []edit{wanted("a.service", noDefaults+"DefaultDependencies=yes")}},
		{"a.service", "", "rescue.target", []edit{wanted("a.service", "After=rescue.target")}},
		{"rescue.target", "", "a.service", []edit{wanted("a.service", "Before=rescue.target")}},
		{"a.service", "sshd.service", "", []edit{wanted("a.service", "After=ssh.service"), func(c *Change) { c.New.Units["ssh.service"] = units.Unit{File: units.File{Alias: "sshd.service"}} }}},
		{"a.service", "x.mount", "", []edit{disk("noauto"), wanted("a.service", "RequiresMountsFor=/x/a")}},
		{"a.service", "data.mount", "", []edit{wanted("a.service", "WorkingDirectory=/data")}},
		{"a.service", "", "data.mount", []edit{wanted("a.service", "WorkingDirectory=~")}},
		{"a.service", "var-lib-a.mount", "", []edit{add(fstab, "/dev/sdc /var/lib/a ext4"), wanted("a.service", "StateDirectory=a")}},
		{"a@sshd.service", "sshd.service", "", []edit{unit("a@.service", "After=%i.service"), wanted("b.service", "Wants=a@sshd.service")}},
		{"a@b.service", "basic.target", "sshd.service", []edit{unit("a@.service", "After=sshd.service"), wanted("a@b.service", "ExecStart=b")}},
		{"a@b.service", "basic.target", "", []edit{wanted("a@b.service", "")}},
		{"a.service", "", "basic.target", []edit{wanted("b.service", "Wants=a.service"), unit("c.service", "", "a.service")}},
		{"sshd.service", "sshd.socket", "", []edit{wanted("sshd.socket", "")}},
		{"sshd.service", "", "sshd.socket", []edit{wanted("sshd.socket", "Accept=yes")}},
		{"sshd.service", "", "sshd.target", []edit{wanted("sshd.target", "")}},
		{"sshd.service", "a.timer", "", []edit{wanted("a.timer", "Unit=sshd.service")}},
		{"a.socket", "sysinit.target", "basic.target", []edit{wanted("a.socket", "")}},
		{"sockets.target", "a.socket", "a.timer", []edit{wanted("a.socket", ""), wanted("a.timer", "")}},
		{"multi-user.target", "sshd.service", "a.service", []edit{wanted("a.service", noDefaults)}},
		{"multi-user.target", "", "a.service", []edit{wanted("a.service", "After=multi-user.target")}},
		{"timers.target", "", "a.service", []edit{unit("a.service", "", "timers.target")}},
		{"sshd.service", "", "a.service", []edit{unit("a.service", "", "sshd.service")}},

		{"local-fs.target", "data.mount", "x.mount", []edit{disk("noauto")}},
		{"local-fs.target", "", "x.mount", []edit{disk("x-systemd.automount")}},
		{"local-fs.target", "", "x.mount", []edit{disk("x-systemd.wanted-by=sshd.service")}},
		{"local-fs.target", "", "srv.mount", []edit{persist("/srv")}},
		{"local-fs.target", "", "var.mount", []edit{persist("/var"), wanted("var.mount", "Where=/var")}},
		{"sshd.service", "x.mount", "", []edit{disk("noauto,x-systemd.required-by=sshd.service,x-systemd.before=sshd.service")}},
		{"sshd.service", "", "x.mount", []edit{disk("x-systemd.wanted-by=rescue.target,x-systemd.before=sshd.service")}},
		{"x.mount", "", "sshd.service", []edit{disk("x-initrd.mount,x-systemd.after=sshd.service")}},
		{"x.mount", "data.mount", "", []edit{disk("x-systemd.after=/data")}},
		{"x.mount", "data.mount", "", []edit{disk("x-systemd.requires-mounts-for=/data/a")}},
		{"x.mount", "a.service", "", []edit{disk("x-systemd.requires=a.service"), unit("a.service", "")}},
		{"x.mount", "local-fs-pre.target", "network.target", []edit{disk(""), wanted("local-fs-pre.target", "")}},
		{"x.mount", "network.target network-online.target", "", []edit{disk("_netdev")}},
		{"remote-fs.target", "x.mount", "data.mount", []edit{add(fstab, "nas: /x fuse.sshfs")}},
		{"data-a.mount", "data.mount", "data-a.mount", []edit{add(fstab, "/dev/sdc /data/a ext4")}},
		{"swap.target", "data-swap.swap", "", []edit{add(fstab, "/data/swap none swap"), wanted("swap.target", noDefaults)}},
	} {
		got := changed(tt.edits...).New.bootGraph().ordering()[tt.unit]
		isMissing := func(name string) bool { return !slices.Contains(got, name) }
		if slices.ContainsFunc(strings.Fields(tt.waitsFor), isMissing) || slices.Contains(got, tt.butNotFor) {
			t.Errorf("expected %s to wait for %q but not for %q, got %q", tt.unit, tt.waitsFor, tt.butNotFor, got)
		}
	}
}

func TestWhatStartsAUnit(t *testing.T) {
	for key, want := range map[string]bool{"Wants": true, "Requires": true, "BindsTo": true, "Upholds": true, "OnSuccess": true, "OnFailure": false, "After": false} {
		c := changed(unit("sshd.service", key+"=a.service"), unit("a.service", "Wants=sshd.service", "rescue.target"))
		if got := c.New.bootGraph().started()["a.service"]; got != want {
			t.Errorf("%s: expected %v, got %v", key, want, got)
		}
	}
	c := changed(unit("sshd.service", "Wants=a@x.service"), unit("a@.service", "Wants=a@%ix.service"))
	if count := len(c.New.bootGraph().started()); count > 300 {
		t.Errorf("a template that wants ever longer names starts %d units", count)
	}
}
