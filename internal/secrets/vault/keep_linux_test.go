package vault

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// Another process of the same user reads our memory until we have a secret. Root always can, so the test runs again
// in a process of its own, as nobody.
func TestMemoryIsClosed(t *testing.T) {
	if os.Getenv("GUARDED") == "" {
		cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run=^TestMemoryIsClosed$")
		cmd.Dir, cmd.Env = "/", append(os.Environ(), "GUARDED=1")
		if os.Getuid() == 0 {
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	// Yama keeps a child from mem, but not from the part of the memory that environ shows.
	reads := func() bool {
		out, _ := exec.CommandContext(t.Context(), "/bin/sh", "-c", "cat /proc/$PPID/environ").Output()
		return strings.Contains(string(out), "GUARDED")
	}
	if !reads() {
		t.Fatal("the attack doesn't work even without a secret")
	}
	node := nodemap.Node{Before: []nodemap.Step{{Stdin: nodemap.Text{{Secret: &nodemap.Source{File: "/etc/passwd"}}}}}}
	if _, err := Open(t.Context(), child.Local{}, []nodemap.Node{node}, nil); err != nil || reads() {
		t.Errorf("%v; want memory that nobody can read", err)
	}
}
