package trial

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// minutes reads bash's 1m2.345s.
func minutes(text string) float64 {
	m, s, _ := strings.Cut(strings.TrimSuffix(text, "s"), "m")
	whole, _ := strconv.ParseFloat(m, 64)
	rest, _ := strconv.ParseFloat(s, 64)
	return 60*whole + rest
}

// hostCPU is the CPU time of everything on a host since its boot, in seconds.
func hostCPU(ctx context.Context, h *rig.Host) float64 {
	out, _ := h.Sh(ctx, "sed -n 's/^usage_usec //p' /sys/fs/cgroup/cpu.stat")
	n, _ := strconv.ParseFloat(strings.TrimSpace(out), 64)
	return n / 1e6
}

//go:embed peak.pl
var peakScript string

// WatchMemory samples the memory of Nix and zstd on a host until the caller calls stop,
// which returns the most bytes that one such process had.
func WatchMemory(ctx context.Context, h *rig.Host) (stop func() (int64, error)) {
	return watch(ctx, h, "largest")
}

// WatchPrivateMemory is like [WatchMemory], but adds up all such processes, and leaves out their programs and libraries.
func WatchPrivateMemory(ctx context.Context, h *rig.Host) (stop func() (int64, error)) {
	return watch(ctx, h, "private")
}

func watch(ctx context.Context, h *rig.Host, kind string) (stop func() (int64, error)) {
	input, end := io.Pipe()
	var out bytes.Buffer
	done := make(chan error, 1)
	go func() {
		result, err := h.Run(ctx, rig.Cmd{Args: []string{"perl", "-e", peakScript, kind}, Stdin: input, Stdout: &out})
		if err == nil && result.Code != 0 {
			err = errors.New(result.Stderr)
		}
		done <- err
	}()
	return func() (int64, error) {
		end.Close()
		if err := <-done; err != nil {
			return 0, fmt.Errorf("watching the memory of %s: %w", h.Name, err)
		}
		return strconv.ParseInt(out.String(), 10, 64)
	}
}
