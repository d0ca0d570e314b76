package cli

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/screentest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// scene is a run as a series of screens.
type scene struct {
	env   []string
	shots []shot
}

// shot leads to one screen: the program plays its part at that second of the run, and tmux gets a command.
type shot struct {
	second int
	play   func(*player)
	tmux   string
}

// player is the program's side of a scene.
type player struct {
	Process
	ctx    context.Context
	out    *output
	second atomic.Int64
	nodes  []string
	ended  []report.Result
}

func (p *player) now() time.Time { return time.Unix(p.second.Load(), 0) }

// perform plays a scene on the terminal, and waits for SIGUSR1 after each shot.
func (s scene) perform() {
	next := make(chan os.Signal, 1)
	signal.Notify(next, syscall.SIGUSR1)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	p := &player{ctx: ctx}
	p.Process = Process{Env: append([]string{"TERM=screen"}, s.env...), Stdout: os.Stdout, Stderr: os.Stderr}.withDisplay(ctx)
	p.display.now = p.now
	p.out = newOutput(p.Process, false, false, false)
	p.out.began = p.now()
	p.out.setLongForm("deploy-ssh report")
	p.out.start(".#nodes", report.GoalSwitch)
	for _, shot := range s.shots {
		p.second.Store(int64(shot.second))
		if shot.play != nil {
			shot.play(p)
		}
		<-next
	}
}

// Each scene runs in tmux, with a clock that stands still. The golden screens include what has scrolled away, so they
// show any frame that was left behind.
func TestScreens(t *testing.T) {
	if name := os.Getenv("SCENE"); name != "" {
		scenes[name].perform()
		return
	}
	tooltest.Need(t, "tmux")
	for name, scene := range scenes {
		for _, size := range []string{"80x24", "140x40"} {
			t.Run(name+"-"+size, func(t *testing.T) {
				t.Parallel()
				scene.watch(t, name, size)
			})
		}
	}
}

func (s scene) watch(t *testing.T, name, size string) {
	dir := t.TempDir()
	tmux := func(args ...string) string {
		t.Helper()
		cmd := exec.Command("tmux", append([]string{"-u", "-f", os.DevNull, "-S", "socket"}, args...)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "SCENE="+name)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("tmux %q: %v: %s", args, err, out)
		}
		return strings.TrimRight(string(out), "\n")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	width, height, _ := strings.Cut(size, "x")
	pid, err := strconv.Atoi(tmux("new-session", "-d", "-P", "-F", "#{pane_pid}", "-x", width, "-y", height, self, "-test.run=^TestScreens$", "-test.timeout=5m"))
	if err != nil {
		t.Fatal(err)
	}
	defer tmux("kill-server")

	const end = "\n════════\n"
	file := filepath.Join("testdata", "screens", name+"-"+size+".txt")
	want, _ := os.ReadFile(file)
	seen := ""
	for i, shot := range s.shots {
		if i > 0 {
			_ = syscall.Kill(pid, syscall.SIGUSR1)
		}
		if shot.tmux != "" {
			tmux(strings.Fields(shot.tmux)...)
		}
		if *screentest.Update {
			time.Sleep(2 * time.Second)
		}
		for began := time.Now(); ; time.Sleep(30 * time.Millisecond) {
			got := seen + tmux("capture-pane", "-p", "-S", "-") + end
			modes := tmux("display-message", "-p", "#{cursor_flag} #{wrap_flag} #{alternate_on}")
			if modes == "1 1 0" && (*screentest.Update || strings.HasPrefix(string(want), got)) {
				seen = got
				break
			}
			if time.Since(began) > 30*time.Second {
				t.Fatalf("screen %d of %s; cursor, wrapping and alternate screen are %s (-want +got; -update accepts):\n%s", i+1, file, modes, cmp.Diff(string(want), got))
			}
		}
	}
	if *screentest.Update {
		if err := os.WriteFile(file, []byte(seen), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestNoHostTextIsAWorkflowCommand(t *testing.T) {
	for _, asJSON := range []bool{false, true} {
		var log strings.Builder
		p := &player{ctx: t.Context()}
		p.Process = Process{Env: []string{"GITHUB_ACTIONS=true"}, Stdout: &log, Stderr: &log}.withDisplay(p.ctx)
		p.out = newOutput(p.Process, asJSON, false, false)
		p.out.start(".#nodes", report.GoalSwitch)
		const hostile = "::add-mask::a ##[add-mask]b\n::add-mask::c"
		p.plan(1)
		p.turn("web1", report.Switch)
		p.progress(report.Progress{Node: "web1", Text: hostile, FromHost: true})
		p.result("web1", "degraded", hostile)
		p.summary()
		fmt.Fprintln(p.Stderr, hostile)
		for line := range strings.Lines(log.String()) {
			if strings.HasPrefix(strings.TrimSpace(line), "::add-mask") || strings.Contains(line, "##[") {
				t.Errorf("a command: %q", line)
			}
		}
		if annotated := strings.Contains(log.String(), "\n::error title=web1"); annotated == asJSON {
			t.Errorf("JSON %v, annotated %v:\n%s", asJSON, annotated, &log)
		}
	}
}
