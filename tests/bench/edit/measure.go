package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// marked names the file in /etc and the service that the edits change.
const marked = "deploy-ssh-bench"

// moduleText has a mark in the file, and one in the service.
const moduleText = `{
  environment.etc.%[1]s.text = "%[2]s";
  systemd.services.%[1]s = {
    wantedBy = [ "multi-user.target" ];
    environment.MARK = "%[3]s";
    script = "exec sleep infinity";
  };
}
`

func plainModule(marks map[change]string) string {
	return fmt.Sprintf(moduleText, marked, marks[file], marks[service])
}

// bench edits a module, and measures the commands that deploy it.
type bench struct {
	module, program string
	rounds          int
	// other is another build of the program, or empty, and methods are the other tools to compare with on one host.
	other   string
	methods []string
	// text returns the module with some marks.
	text func(marks map[change]string) string
	// proof returns a script that succeeds on a machine that has an edit.
	proof func(mark string) string
	// sent returns the number of bytes that have gone to the build host.
	sent func() int64
	// marks are those of the last edit; nil before the first.
	marks map[change]string
}

// sample is what a command has needed on this machine, with its children.
type sample struct {
	wall, processor time.Duration
	// elsewhere is the processor time of all else on this machine, which includes hosts that are its containers.
	elsewhere time.Duration
	// memory is the most bytes that all of them had at once.
	memory int64
	// sent is the number of bytes that went to the build host.
	sent int64
}

// activated is the proof that a host runs a system with an edit.
func activated(mark string) string {
	return fmt.Sprintf("{ cat /etc/%s; systemctl show -p Environment %[1]s; } | grep -q %s", marked, mark)
}

// compare has the ways take turns, in a new order in each round, so that what else the machine does meets all.
func (b *bench) compare(ctx context.Context, c benchCase, ways []way, env ...string) (row, error) {
	if b.marks == nil { // the first deploy adds the service
		b.marks = map[change]string{}
		if _, err := b.deploy(ctx, file, ways[0], env); err != nil {
			return row{}, err
		}
	}
	r := row{c, make([][]sample, len(ways))}
	for round := range b.rounds {
		for turn := range ways {
			i := (turn + round) % len(ways)
			s, err := b.deploy(ctx, c.change, ways[i], env)
			if err != nil {
				return r, err
			}
			fmt.Fprintf(os.Stderr, "%s, %v, %s: %.2f s\n", c.change, c.trip, ways[i].name, s.wall.Seconds())
			r.samples[i] = append(r.samples[i], s)
		}
	}
	return r, nil
}

// deploy tries a way twice, so that one failed activation doesn't cost all measurements.
func (b *bench) deploy(ctx context.Context, c change, w way, env []string) (sample, error) {
	s, err := b.try(ctx, c, w, env)
	if err == nil || ctx.Err() != nil {
		return s, err
	}
	fmt.Fprintf(os.Stderr, "trying again with another edit: %v\n", err)
	return b.try(ctx, c, w, env)
}

// try makes an edit that no store has seen, measures a way, and makes sure that the hosts have the edit.
func (b *bench) try(ctx context.Context, c change, w way, env []string) (sample, error) {
	mark := strconv.FormatInt(time.Now().UnixNano(), 10)
	if c == nothing {
		mark = b.marks[file]
	}
	b.marks[c] = mark
	if err := os.WriteFile(b.module, []byte(b.text(b.marks)), 0o600); err != nil {
		return sample{}, err
	}
	before := b.sent()
	s, err := measure(ctx, w.command, env)
	if err != nil {
		return s, fmt.Errorf("%s: %w", w.name, err)
	}
	s.sent = b.sent() - before
	if _, err := measure(ctx, append(slices.Clip(w.check), b.proof(mark)), nil); err != nil {
		return s, fmt.Errorf("after %s a host lacks the edit; does its system import %s? %w", w.name, b.module, err)
	}
	return s, nil
}

// measure runs a command. Its error has what the command printed.
func measure(ctx context.Context, command, env []string) (s sample, err error) {
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = append(os.Environ(), env...), &said, &said, time.Minute
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGINT) }
	began, busyBefore := time.Now(), busy()
	if err := cmd.Start(); err != nil {
		return s, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case <-time.After(250 * time.Millisecond): // a look at a large process takes milliseconds
			s.memory = max(s.memory, resident(strconv.Itoa(cmd.Process.Pid)))
		case err := <-ended:
			if err != nil {
				return s, fmt.Errorf("%w\n%s", err, &said)
			}
			s.wall, s.processor = time.Since(began), cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()
			s.elsewhere = busy() - busyBefore - s.processor
			return s, nil
		}
	}
}

// busy is the processor time that this machine has spent since its boot, apart from the benchmark's own.
func busy() time.Duration {
	var user, nice, system, idle, waiting, irq, softIRQ time.Duration
	text, _ := os.ReadFile("/proc/stat")
	_, _ = fmt.Sscanf(string(text), "cpu %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &waiting, &irq, &softIRQ)
	var own syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &own)
	const tick = 10 * time.Millisecond
	return (user+nice+system+irq+softIRQ)*tick - time.Duration(own.Utime.Nano()+own.Stime.Nano())
}

// resident is the memory of a process and its descendants, each with its share of shared pages; 0 for one that has ended.
func resident(pid string) int64 {
	var kibibytes int64
	text, _ := os.ReadFile("/proc/" + pid + "/smaps_rollup")
	_, share, _ := strings.Cut(string(text), "\nPss:")
	_, _ = fmt.Sscan(share, &kibibytes)
	total := kibibytes << 10
	lists, _ := filepath.Glob("/proc/" + pid + "/task/*/children")
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			total += resident(child)
		}
	}
	return total
}
