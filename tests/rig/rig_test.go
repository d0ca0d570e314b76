package rig_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// ownerVariable makes the test binary another process that owns a rig of that name,
// for as long as its standard input stays open.
const ownerVariable = "RIG_TEST_OWNER"

func TestMain(m *testing.M) {
	if name := os.Getenv(ownerVariable); name != "" {
		own(name)
		return
	}
	os.Exit(m.Run())
}

func own(name string) {
	_, err := rig.Up(context.Background(), rig.Config{Name: name, Targets: []rig.Target{{Name: "web"}}, Log: os.Stderr})
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	fmt.Println("up")
	bufio.NewReader(os.Stdin).ReadString('\n')
}

func TestHosts(t *testing.T) {
	tooltest.Weekly(t)
	r := rig.Start(t, rig.Config{Targets: []rig.Target{
		{
			Name: "web", SSHPort: 2222,
			SSHConfig: "PermitTTY no\nMatch User nobody\nForceCommand false",
			Files: map[string]rig.File{
				"/etc/laid/file":   {Content: "laid\n"},
				"/etc/laid/script": {Content: "#!/bin/sh\necho ran\n", Mode: 0o755},
				"/etc/laid/link":   {Link: "/etc/laid/file"},
			},
		},
		{Name: "db", Container: true, LoginShell: "/usr/bin/fish"},
	}})
	web, db := r.Host("web"), r.Host("db")
	writeKnownHosts(t, r)

	t.Run("ssh reaches targets by name over both families", func(t *testing.T) {
		for _, h := range []*rig.Host{web, db} {
			for _, family := range []string{"-4", "-6"} {
				if got := ssh(t, r, family, h, "cat /etc/hostname"); got != h.Name+"\n" {
					t.Errorf("ssh %s %s cat /etc/hostname = %q", family, h.Name, got)
				}
			}
		}
	})
	t.Run("sshd has only the port and the lines it was given", func(t *testing.T) {
		config := sh(t, web, "sshd -T")
		for _, want := range []string{"\nport 2222\n", "\npermittty no\n", "\nforcecommand none\n", "\nloglevel DEBUG\n"} {
			if !strings.Contains("\n"+config, want) {
				t.Errorf("sshd -T has no line %q:\n%s", want, config)
			}
		}
		if strings.Contains(config, "port 22\n") {
			t.Error("sshd listens on port 22 too")
		}
		if journal := sh(t, web, "journalctl --no-pager -u ssh"); !strings.Contains(journal, "debug1: ") {
			t.Errorf("the journal has no debug lines of sshd:\n%s", journal)
		}
	})
	t.Run("hosts look like bare metal unless asked", func(t *testing.T) {
		const look = "if [ -e /run/systemd/container ]; then echo container; else echo metal; fi"
		for h, want := range map[*rig.Host]string{r.Deployer: "metal\n", web: "metal\n", db: "container\n"} {
			if got := sh(t, h, look); got != want {
				t.Errorf("%s looks like %q, want %q", h.Name, got, want)
			}
		}
	})
	t.Run("units of the host leave /etc/systemd/system to NixOS", func(t *testing.T) {
		for _, h := range r.Hosts() {
			if got := sh(t, h, "find /etc/systemd/system -mindepth 1; systemctl is-system-running"); got != "running\n" {
				t.Errorf("%s: /etc/systemd/system and state: %q", h.Name, got)
			}
		}
	})
	t.Run("a command ends although the host has stopped it for a moment", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		if _, err := web.Sh(ctx, "(sleep 0.5; kill -CONT $$) & kill -STOP $$"); err != nil {
			t.Error(err)
		}
	})
	t.Run("identities are each host's own", func(t *testing.T) {
		for _, file := range []string{"/etc/machine-id", "/etc/ssh/ssh_host_ed25519_key", "/proc/sys/kernel/random/boot_id"} {
			seen := map[string]bool{}
			for _, h := range r.Hosts() {
				seen[sh(t, h, "cat "+file)] = true
			}
			if len(seen) != len(r.Hosts()) {
				t.Errorf("%d hosts have %d different %s", len(r.Hosts()), len(seen), file)
			}
		}
		if got := sh(t, web, "ls /etc/ssh/*_key"); got != "/etc/ssh/ssh_host_ed25519_key\n/etc/ssh/ssh_host_rsa2048_key\n" {
			t.Errorf("host keys: %q", got)
		}
	})
	t.Run("files are laid before the first boot", func(t *testing.T) {
		if got := sh(t, web, "/etc/laid/script; cat /etc/laid/link; test -e /etc/NIXOS"); got != "ran\nlaid\n" {
			t.Errorf("laid files: %q", got)
		}
	})
	t.Run("root has the login shell it was given", func(t *testing.T) {
		if got := ssh(t, r, "-4", db, "echo $FISH_VERSION"); strings.TrimSpace(got) == "" {
			t.Error("the login shell of db is not fish")
		}
	})
	t.Run("nix works in each host's own store", func(t *testing.T) {
		path := strings.TrimSpace(sh(t, r.Deployer, "echo one >/tmp/one && nix-store --add /tmp/one"))
		if got := sh(t, web, "ls "+path+" 2>/dev/null || echo none"); got != "none\n" {
			t.Errorf("a path of the deployer's store is in web's: %s", got)
		}
		sh(t, r.Deployer, fmt.Sprintf("NIX_SSHOPTS='-p %d' nix copy --to ssh://%s %s", web.SSHPort, web.Name, path))
		if got := sh(t, web, "nix-store --verify-path "+path+" && cat "+path); got != "one\n" {
			t.Errorf("the copied path: %q", got)
		}
		if got := sh(t, web, `nix build --no-link --print-out-paths --impure --expr 'derivation { name = "x"; system = builtins.currentSystem; builder = "/bin/sh"; args = [ "-c" "echo built >$out" ]; }' | xargs cat`); got != "built\n" {
			t.Errorf("what nix built: %q", got)
		}
	})
	t.Run("a command's streams, code, environment and folder", func(t *testing.T) {
		result, err := web.Run(t.Context(), rig.Cmd{
			Args:  []string{"sh", "-c", "cat; pwd; echo $GREETING $HOME >&2; exit 7"},
			Stdin: strings.NewReader("in\n"), Env: []string{"GREETING=hello"}, Dir: "/etc/laid",
		})
		want := rig.Result{Stdout: "in\n/etc/laid\n", Stderr: "hello /root\n", Code: 7}
		if err != nil || result != want {
			t.Errorf("Run = %+v, %v; want %+v", result, err, want)
		}
		if got := sh(t, web, "pwd -P; ls -d boot"); got != "/\nboot\n" {
			t.Errorf("without a folder a command runs in %q", got)
		}
		result, err = web.Run(t.Context(), rig.Cmd{Args: []string{"sh", "-c", "kill -TERM $$"}})
		if err != nil || result.Code != 128+15 {
			t.Errorf("Run of a command that is killed = %+v, %v", result, err)
		}
		if got, err := web.Sh(t.Context(), "echo out; echo why >&2; exit 3"); err == nil || got != "out\n" || !strings.Contains(err.Error(), "exit status 3: why") {
			t.Errorf("Sh of a failing script = %q, %v", got, err)
		}
	})
	t.Run("a command ends with its context", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		out := &cancelAtFirstWrite{cancel: cancel}
		_, err := web.Run(ctx, rig.Cmd{Args: []string{"sh", "-c", "echo go; sleep 1234 & sleep 1234"}, Stdout: out})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("Run with a cancelled context: %v", err)
		}
		sh(t, web, "while pgrep -x sleep; do :; done")
	})
	t.Run("files and trees go in and come out", func(t *testing.T) {
		content := bytes.Repeat([]byte("\x00\xff\n"), 100_000)
		if err := web.WriteFile(t.Context(), "/srv/new folder/file", content, 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := web.ReadFile(t.Context(), "/srv/new folder/file")
		if err != nil || !bytes.Equal(got, content) {
			t.Errorf("ReadFile: %d bytes, %v; want the %d bytes that were written", len(got), err, len(content))
		}
		if got := sh(t, web, "stat -c %a '/srv/new folder/file'"); got != "600\n" {
			t.Errorf("mode: %s", got)
		}
		if _, err := web.ReadFile(t.Context(), "/srv/none"); err == nil || !strings.Contains(err.Error(), "No such file") {
			t.Errorf("ReadFile of no file: %v", err)
		}
		tree := fstest.MapFS{
			"a/b":  {Data: []byte("b"), Mode: 0o755},
			"link": {Data: []byte("a/b"), Mode: os.ModeSymlink | 0o777},
		}
		if err := web.CopyTree(t.Context(), tree, "/srv/tree"); err != nil {
			t.Fatal(err)
		}
		if got := sh(t, web, "cd /srv/tree; cat link; readlink link; stat -c %a a/b"); got != "ba/b\n755\n" {
			t.Errorf("copied tree: %q", got)
		}
	})
	t.Run("an unplugged host is silent until it is plugged", func(t *testing.T) {
		if err := web.Unplug(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, addr := range []string{web.Addr, web.Addr6} {
			if result, err := r.Deployer.Run(t.Context(), rig.Cmd{Args: []string{"nc", "-z", "-w", "1", addr, "2222"}}); err != nil || result.Code == 0 {
				t.Errorf("nc to %s of an unplugged host: %+v, %v", addr, result, err)
			}
		}
		if err := web.Plug(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, family := range []string{"-4", "-6"} {
			ssh(t, r, family, web, "true")
		}
	})
	t.Run("a second rig has the same addresses and another name", func(t *testing.T) {
		other := rig.Start(t, rig.Config{Targets: []rig.Target{{Name: "web"}}})
		if other.Name == r.Name || other.Host("web").Addr != web.Addr {
			t.Errorf("rigs %s and %s, web %s and %s", r.Name, other.Name, web.Addr, other.Host("web").Addr)
		}
		writeKnownHosts(t, other)
		ssh(t, other, "-4", other.Host("web"), "touch /root/here")
		if got := ssh(t, r, "-4", web, "ls /root"); strings.Contains(got, "here") {
			t.Error("the second rig's deployer reached the first rig's target")
		}
		if _, err := rig.Up(t.Context(), rig.Config{Name: r.Name}); err == nil || !strings.Contains(err.Error(), "up already") {
			t.Errorf("Up of a name that is taken: %v", err)
		}
	})
	t.Run("a reboot keeps the disk", func(t *testing.T) {
		before := sh(t, web, "cat /proc/sys/kernel/random/boot_id; touch /root/kept /run/lost")
		if err := web.Reboot(t.Context()); err != nil {
			t.Fatal(err)
		}
		if after := sh(t, web, "cat /proc/sys/kernel/random/boot_id; test -e /root/kept; test ! -e /run/lost; test ! -e /run/systemd/container"); after == before {
			t.Errorf("boot id is still %s", after)
		}
		ssh(t, r, "-4", web, "true")
	})
	t.Run("a host goes down and comes back", func(t *testing.T) {
		for name, stop := range map[string]func(context.Context) error{"power off": web.PowerOff, "kill": web.Kill} {
			if err := stop(t.Context()); err != nil {
				t.Fatal(err)
			}
			if web.Up() {
				t.Errorf("after %s the host is up", name)
			}
			if _, err := web.Sh(t.Context(), "true"); err == nil || !strings.Contains(err.Error(), "host web is down") {
				t.Errorf("a command after %s: %v", name, err)
			}
			if err := web.Boot(t.Context()); err != nil {
				t.Fatal(err)
			}
			ssh(t, r, "-6", web, "true")
		}
		if err := web.Boot(t.Context()); err == nil || !strings.Contains(err.Error(), "up already") {
			t.Errorf("Boot of a running host: %v", err)
		}
	})
}

// A rig whose owner is killed is gone but for what the next Up removes.
func TestOwnerKilled(t *testing.T) {
	tooltest.Weekly(t)
	rig.Require(t)
	name := fmt.Sprintf("orphan-%d", os.Getpid())
	owner := exec.Command("/proc/self/exe")
	owner.Env = append(os.Environ(), ownerVariable+"="+name)
	stdin, err := owner.StdinPipe() // stays open
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	stdout, err := owner.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	owner.Stderr = t.Output()
	if err := owner.Start(); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(stdout).ReadString('\n'); line != "up\n" {
		t.Fatalf("the owner said %q, %v", line, err)
	}
	r, err := rig.Open(name, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := sh(t, r.Host("web"), "systemctl is-system-running"); got != "running\n" {
		t.Errorf("the other's host is %q", got)
	}
	if len(processes(t, name)) == 0 {
		t.Error("no process of the rig is seen while it is up")
	}

	if err := owner.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	owner.Wait()
	next := rig.Start(t, rig.Config{})
	if left := processes(t, name); len(left) > 0 {
		t.Errorf("processes after the next Up: %q", left)
	}
	if _, err := rig.Open(name, nil); err == nil || !strings.Contains(err.Error(), "no rig") {
		t.Errorf("Open after the next Up: %v", err)
	}
	for _, pattern := range []string{"/var/tmp/deploy-ssh-rig/", "/sys/fs/cgroup/deploy-ssh-rig-", "/sys/fs/cgroup/*/deploy-ssh-rig-"} {
		if left, err := filepath.Glob(pattern + name); err != nil || len(left) > 0 {
			t.Errorf("after the next Up: %q, %v", left, err)
		}
	}
	for _, place := range []string{"mountinfo", "net/dev"} {
		text, err := os.ReadFile("/proc/self/" + place)
		if err != nil || strings.Contains(string(text), "deploy-ssh-rig-") || strings.Contains(string(text), "port1:") {
			t.Errorf("/proc/self/%s while a rig is up: %v\n%s", place, err, text)
		}
	}
	if err := next.Down(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := next.Down(t.Context()); err != nil {
		t.Errorf("a second Down: %v", err)
	}
}

// A detached rig outlives its owner, and anyone can take it down.
func TestDetach(t *testing.T) {
	tooltest.Weekly(t)
	rig.Require(t)
	name := fmt.Sprintf("detached-%d", os.Getpid())
	bin := filepath.Join(t.TempDir(), "rig")
	build := exec.Command("go", "build", "-trimpath", "-o", bin, "./cmd/rig")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	run := func(args ...string) string {
		t.Helper()
		out, err := exec.Command(bin, args...).CombinedOutput()
		if err != nil {
			t.Errorf("rig %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		return string(out)
	}
	t.Cleanup(func() {
		if out := run("down", name); !strings.Contains(out, name+": down in ") {
			t.Errorf("rig down: %s", out)
		}
		if left := processes(t, name); len(left) > 0 {
			t.Errorf("processes after down: %q", left)
		}
	})
	run("up", "--name", name, "--targets", "1")
	if out := run("list"); !strings.Contains(out, name+" ("+rig.DefaultSuite()+", detached): deployer target1\n") {
		t.Errorf("rig list: %s", out)
	}
	if err := rig.Sweep(t.Context(), t.Output()); err != nil {
		t.Error(err)
	}
	r, err := rig.Open(name, nil)
	if err != nil {
		t.Fatal(err)
	}
	target := r.Host("target1")
	if err := target.Reboot(t.Context()); err != nil {
		t.Error(err)
	}
	writeKnownHosts(t, r)
	if got := run("shell", "deployer", "--rig", name, "--", "ssh", "target1", "hostname"); got != "target1\n" {
		t.Errorf("rig shell: %q", got)
	}
	if got := run("shell", "--rig", name, "target1", "sh", "-c", "echo $0-$1", "--rig", "x"); got != "--rig-x\n" {
		t.Errorf("rig shell of a command without --: %q", got)
	}
	for _, args := range [][]string{{"shell", "--rig", name}, {"shell", "target2", "--rig", name}} {
		if out, err := exec.Command(bin, args...).CombinedOutput(); err == nil || !strings.Contains(string(out), name+" has deployer, target1\n") {
			t.Errorf("rig %s: %v, and the hosts are not named:\n%s", strings.Join(args, " "), err, out)
		}
	}
	if out, err := exec.Command(bin, "shell", "target1", "--rig", name, "--", "sh", "-c", "exit 9").CombinedOutput(); err == nil || err.Error() != "exit status 9" {
		t.Errorf("rig shell of a command that exits with 9: %v\n%s", err, out)
	}
}

// cancelAtFirstWrite cancels a context as soon as a command has printed something.
type cancelAtFirstWrite struct {
	once   sync.Once
	cancel func()
}

func (c *cancelAtFirstWrite) Write(p []byte) (int, error) {
	c.once.Do(c.cancel)
	return len(p), nil
}

// sh runs a script that must succeed.
func sh(t *testing.T, h *rig.Host, script string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	out, err := h.Sh(ctx, "set -e\n"+script)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// ssh runs a command from the deployer over ssh, that must succeed.
func ssh(t *testing.T, r *rig.Rig, family string, h *rig.Host, command string) string {
	t.Helper()
	return sh(t, r.Deployer, fmt.Sprintf("ssh %s -p %d -o BatchMode=yes -o StrictHostKeyChecking=yes -o ConnectTimeout=10 %s '%s'",
		family, h.SSHPort, h.Name, command))
}

// writeKnownHosts gives the deployer the targets' keys.
func writeKnownHosts(t *testing.T, r *rig.Rig) {
	t.Helper()
	var lines strings.Builder
	for _, h := range r.Targets {
		fmt.Fprintf(&lines, "%s %s\n[%s]:%d %s\n", h.Name, h.HostKey, h.Name, h.SSHPort, h.HostKey)
	}
	if err := r.Deployer.WriteFile(t.Context(), "/root/.ssh/known_hosts", []byte(lines.String()), 0o600); err != nil {
		t.Fatal(err)
	}
}

// processes are the command lines on this machine that name the rig's folder or cgroup.
func processes(t *testing.T, name string) []string {
	t.Helper()
	paths, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, path := range paths {
		// One that has ended meanwhile is none.
		if line, err := os.ReadFile(path); err == nil && strings.Contains(string(line), "deploy-ssh-rig/"+name) {
			lines = append(lines, strings.ReplaceAll(string(line), "\x00", " "))
		}
	}
	return lines
}
