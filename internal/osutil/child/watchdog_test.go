package child

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A killed program takes its running children with it, and theirs, but nothing else.
func TestKilled(t *testing.T) {
	if how := os.Getenv("CHILD_TEST_KILLED"); how != "" {
		waitToBeKilled(t, how)
	}
	for _, how := range []string{"at once", "after its watchdog"} {
		t.Run(how, func(t *testing.T) {
			program := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestKilled$")
			program.Env = append(os.Environ(), "CHILD_TEST_KILLED="+how)
			program.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
			out, err := program.StdoutPipe()
			if err == nil {
				err = program.Start()
			}
			if err != nil {
				t.Fatal(err)
			}
			line, _ := bufio.NewReader(out).ReadString('\n')
			_, _ = syscall.Kill(-program.Process.Pid, syscall.SIGKILL), program.Wait()
			var running, left, session, watching int
			if _, err := fmt.Sscan(line, &running, &left, &session, &watching); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			awaitEnd(t, strconv.Itoa(running))
			awaitEnd(t, strconv.Itoa(watching))
			for name, pid := range map[string]int{"what a finished child has left": left, "a child that ends with its streams": session} {
				if !lives(strconv.Itoa(pid)) {
					t.Errorf("%s got a signal", name)
					continue
				}
				_ = syscall.Kill(pid, syscall.SIGKILL)
			}
		})
	}
}

// waitToBeKilled starts three children that have one each, and prints the ids of those and of the watchdog.
func waitToBeKilled(t *testing.T, how string) {
	start := func(c Command, then string) (*Process, string) {
		read, write, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		c.Name, c.Args, c.Stdout = "sh", []string{"-c", "sleep 60 & echo $!; " + then}, write
		p, err := local.Start(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		line, _ := bufio.NewReader(read).ReadString('\n')
		return p, strings.TrimSpace(line)
	}
	finished, left := start(Command{}, "")
	_, running := start(Command{}, "wait")
	if how == "after its watchdog" {
		_ = orphans.shell.Process.Kill()
		_, _ = orphans.shell.Process.Wait()
	}
	_ = finished.Wait()
	_, session := start(Command{EndsWithStreams: true}, "wait")
	fmt.Println(running, left, session, orphans.shell.Process.Pid)
	time.Sleep(time.Minute)
}
