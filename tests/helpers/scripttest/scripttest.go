// Package scripttest runs the real scripts of hosts in table tests, without root or containers.
//
// A [Host] is a temporary folder. Scripts and tests name paths as they are on a real host, such as /run/current-system. The
// package moves these into the folder in all text that goes in, and back in all text that comes out. The PATH has only
// harmless tools and the test's stand-ins, and time passes only while a script sleeps.
//
// When root runs the tests, scripts run as the user nobody, so that a path which was not moved can do no harm. The shell's
// kill is real: give made-up processes ids above 4194304, which Linux never uses.
package scripttest

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

const (
	// BootID is the boot id of a new host.
	BootID = "11111111-2222-3333-4444-555555555555"
	// Uptime is the uptime of a new host, in seconds.
	Uptime = 1000

	nobody = 65534
	// patience is the real time after which a script counts as hanging.
	patience = time.Minute
)

// Host is a folder that scripts take for a machine.
type Host struct {
	// Dir is the real path of the host's root. Scripts start there.
	Dir string
	// UID and GID are those of the scripts, and of all files.
	UID, GID int
	// Stdin is what scripts read, from their standard input and from descriptor 3.
	Stdin string
	// Env has further variables for scripts, each as NAME=VALUE.
	Env []string

	t     *testing.T
	files *os.Root
}

// Result is how a script has ended.
type Result struct {
	Stdout, Stderr string
	Status         int
}

// Each runs a subtest on two new hosts: one with bash and gawk, like NixOS, and one with dash and mawk, like Debian.
// A quick run has only the first. The subtests run in parallel with others.
func Each(t *testing.T, name string, test func(t *testing.T, h *Host)) {
	t.Helper()
	for _, tools := range []struct{ shell, awk string }{{"bash", "gawk"}, {"dash", "mawk"}} {
		t.Run(name+"/"+tools.shell, func(t *testing.T) {
			t.Parallel()
			test(t, newHost(t, tools.shell, tools.awk))
		})
		if tooltest.Quick(t) {
			return
		}
	}
}

// parent returns the folder in which hosts are made. In memory that is several times faster than on a disk.
var parent = sync.OnceValue(func() string {
	if canExecuteIn("/dev/shm") {
		return "/dev/shm"
	}
	if os.Getuid() == 0 {
		return "/tmp" // root's own TMPDIR may be closed to others
	}
	return os.TempDir()
})

func canExecuteIn(folder string) bool {
	file, err := os.CreateTemp(folder, "host")
	if err != nil {
		return false
	}
	err = file.Chmod(0o700)
	_, refused := exec.LookPath(file.Name())
	return errors.Join(err, refused, file.Close(), os.Remove(file.Name())) == nil
}

func newHost(t *testing.T, shell, awk string) *Host {
	tooltest.Linux(t, "the scripts of hosts")
	h := &Host{t: t, UID: os.Getuid(), GID: os.Getgid()}
	if h.UID == 0 {
		h.UID, h.GID = nobody, nobody
	}
	dir, err := os.MkdirTemp(parent(), "host")
	h.must(err)
	t.Cleanup(func() { h.must(os.RemoveAll(dir)) })
	h.Dir, err = filepath.EvalSymlinks(dir)
	h.must(err)
	h.files, err = os.OpenRoot(h.Dir)
	h.must(err)
	t.Cleanup(func() { h.must(h.files.Close()) })

	h.own("/")
	h.Mkdir("/bin", "/run", "/nix/var", "/tmp", "/.test")
	h.Write("/proc/sys/kernel/random/boot_id", BootID+"\n")
	h.Write("/proc/locks", "")
	h.must(h.files.Symlink("/proc/self", "proc/self"))
	h.SetUptime(Uptime)
	h.installTools(shell, awk)
	return h
}

// Run runs a script to its end, and then kills what it has left running. The test fails if the script hangs, or calls a
// stand-in in a way that the test has not foreseen.
func (h *Host) Run(script string) Result {
	h.t.Helper()
	Ran(script)
	h.Write("/.test/script", script)
	h.Write("/.test/stdin", h.Stdin)
	input, err := h.files.Open(".test/stdin")
	h.must(err)
	defer func() { _ = input.Close() }()

	ctx, cancel := context.WithTimeout(h.t.Context(), patience)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, h.Path("/bin/sh"), h.Path("/.test/script"))
	cmd.Dir = h.Dir
	cmd.Env = []string{"PATH=" + h.Path("/bin"), "HOME=" + h.Path("/home/user"), "TMPDIR=" + h.Path("/tmp")}
	for _, variable := range h.Env {
		cmd.Env = append(cmd.Env, h.moveIn(variable))
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = input, &stdout, &stderr
	cmd.ExtraFiles = []*os.File{input}
	cmd.WaitDelay = 10 * time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if h.UID != os.Getuid() {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	h.must(cmd.Start())
	err = cmd.Wait()
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // usually nothing is left

	result := Result{Stdout: h.moveOut(stdout.String()), Stderr: h.moveOut(stderr.String()), Status: cmd.ProcessState.ExitCode()}
	if ctx.Err() != nil || errors.Is(err, exec.ErrWaitDelay) {
		h.t.Fatalf("the script or one of its children hangs:\n%s%s", result.Stdout, result.Stderr)
	}
	if unexpected := h.Read("/.test/unexpected"); unexpected != "" {
		h.t.Fatalf("unexpected calls:\n%s\noutput:\n%s%s", unexpected, result.Stdout, result.Stderr)
	}
	return result
}

// Output runs a script that must succeed without any error message, and returns what it prints.
func (h *Host) Output(script string) string {
	h.t.Helper()
	result := h.Run(script)
	if result.Status != 0 || result.Stderr != "" {
		h.t.Fatalf("the script ended with status %d:\n%s%s", result.Status, result.Stdout, result.Stderr)
	}
	return result.Stdout
}

func (h *Host) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}
