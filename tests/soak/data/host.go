package data

import (
	"context"
	_ "embed"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/oracle"
)

var (
	//go:embed reset.sh
	resetScript string
	//go:embed busy.sh
	busyScript string
	//go:embed read.sh
	readScript string
)

// machine is a host that plays one history after the other.
type machine struct {
	*rig.Host
	isUsed, hasPostgres bool
}

// install makes a system the only one that the host has ever had.
func (m *machine) install(ctx context.Context, r *rig.Rig, toplevel string) error {
	if !m.isUsed {
		m.isUsed = true
		if _, err := m.Sh(ctx, "useradd -r shop && useradd -r postgres"); err != nil {
			return err
		}
		return rigworld.Install(ctx, r, toplevel, m.Host)
	}
	if _, err := m.Sh(ctx, resetScript); err != nil {
		return err
	}
	if err := rigworld.Install(ctx, r, toplevel, m.Host); err != nil {
		return err
	}
	return m.Reboot(ctx)
}

// awaitIdle waits until isIdle accepts what busy.sh prints, and reports whether that was in time.
func (m *machine) awaitIdle(ctx context.Context, limit time.Duration, isIdle func(running string) bool) (bool, error) {
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); pause(ctx, 500*time.Millisecond) {
		running, err := m.Sh(ctx, busyScript)
		if err != nil || isIdle(running) {
			return err == nil, err
		}
	}
	return false, nil
}

// read returns what read.sh finds: the host, and the systems that it has switched to since its boot.
func (m *machine) read(ctx context.Context) (h oracle.Host, switches []string, err error) {
	out, err := m.Run(ctx, rig.Cmd{Args: []string{"sh", "-c", readScript, "read.sh", rigworld.Postgres + "/18/bin/psql"}})
	if err != nil {
		return h, nil, err
	}
	if out.Code != 0 {
		return h, nil, fmt.Errorf("reading %s: %s", m.Name, out.Stderr)
	}
	return parseReading(out.Stdout)
}

func parseReading(text string) (h oracle.Host, switches []string, err error) {
	h.Disk = map[string]oracle.Folder{}
	var path string
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimRight(line, " ;\n"), " ")
		switch key {
		case "runs":
			h.Runs = value
		case "booted":
			h.Booted = value
		case "boots":
			h.Boots = value
		case "switch":
			switches = append(switches, value)
		case "folder":
			path = oracle.PublicPath(value)
			h.Disk[path] = oracle.Folder{Orders: map[int]bool{}}
		case "major":
			folder := h.Disk[path]
			folder.Major, err = strconv.Atoi(value)
			h.Disk[path] = folder
		case "order":
			var id int
			id, err = strconv.Atoi(value)
			h.Disk[path].Orders[id] = true
		default:
			err = fmt.Errorf("read.sh has printed %q", line)
		}
		if err != nil {
			return h, nil, err
		}
	}
	return h, switches, nil
}
