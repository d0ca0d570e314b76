package danger

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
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
//
//test:slow
func TestCyclesAgainstSystemd(t *testing.T) {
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
		s.Files = map[string]string{unitsFolder + "x.mount": bodies[".mount"]}
		s.Units["multi-user.target"] += "Wants=sshd.service " + strings.Join(own, " ") + "\n"
		for _, name := range own {
			key := []string{"After", "Before", "Description", "Description"}[random.IntN(4)]
			s.Units[name] = fmt.Sprintf("%s=%s\nDefaultDependencies=%t\n", key, others[random.IntN(len(others))], random.IntN(3) > 0)
		}
		for name, text := range s.Units {
			s.Units[name] = "[Unit]\n" + text + bodies[filepath.Ext(name)]
			if err := os.WriteFile(filepath.Join(dir, name), []byte(s.Units[name]), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		verify := exec.CommandContext(t.Context(), "systemd-analyze", "verify", "--man=no", "multi-user.target")
		verify.Env = append(os.Environ(), "SYSTEMD_UNIT_PATH="+dir, "XDG_RUNTIME_DIR="+dir)
		said, _ := verify.CombinedOutput() // its status doesn't tell a cycle from other complaints
		order, cyclic := s.bootGraph().ordering(), false
		for name := range order {
			cyclic = cyclic || order.cycle(name) != nil
		}
		if cyclic != strings.Contains(string(said), "ordering cycle") {
			t.Fatalf("we find a cycle: %t, in %q\nsystemd says: %s", cyclic, s.Units, said)
		}
		outcomes[cyclic]++
	}
	if min(outcomes[true], outcomes[false]) < 20 {
		t.Errorf("the systems are too much alike: %v", outcomes)
	}
}
