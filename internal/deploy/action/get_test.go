package action

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
)

func TestGet(t *testing.T) {
	t.Parallel()
	content := "\x00\xff" + strings.Repeat("0123456789abcdef\n", 1<<16)
	for _, tt := range []struct {
		name string
		// before makes what is on the host and on the deployer.
		before, path, node, err string
	}{
		{name: "a file", path: "log"},
		{name: "an odd name", path: "it's\n$(id)", before: `cp log "it's
$(printf '$(id)')"`},
		{name: "one that is there", path: "log", before: "mkdir -p to/web1; echo old >to/web1/log; echo torn >to/web1/.log5577006791947779410"},
		{name: "a link on the deployer", path: "log", before: "mkdir -p to/web1; echo kept >kept; ln -s ../../kept to/web1/log; ln -s ../../kept to/web1/.log5577006791947779410"},
		{name: "a folder", path: "to", before: "mkdir to", err: "it is a directory"},
		{name: "a fifo", path: "fifo", before: "mkfifo fifo", err: "it is a fifo"},
		{name: "too large", path: "large", before: "truncate -s 1073741825 large", err: "it has 1073741825 bytes, but the limit"},
		{name: "nothing", path: "none", err: "it is not there"},
		{name: "a node that leads away", path: "log", node: "../web1", err: "path escapes"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			a := actor(t)
			folder := a.Local.Dir
			if err := os.WriteFile(filepath.Join(folder, "log"), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			shellHere(t, folder, tt.before)
			if tt.node != "" {
				a.Node.Name = tt.node
			}
			err := a.Do(t.Context(), nodemap.Step{Name: "get", Get: &nodemap.Get{Path: filepath.Join(folder, tt.path), To: "to"}}, nil)
			if (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
				t.Errorf("error %v, want %q", err, tt.err)
			}
			text, _ := os.ReadFile(filepath.Join(folder, "to/web1", tt.path))
			if tt.err == "" && string(text) != content {
				t.Errorf("got %d bytes, want %d", len(text), len(content))
			}
			if kept, err := os.ReadFile(filepath.Join(folder, "kept")); err == nil && string(kept) != "kept\n" {
				t.Error("a link led the file away")
			}
			if noted := a.noted(t); noted != "" {
				t.Errorf("the host noted %q", noted)
			}
			if left, _ := filepath.Glob(filepath.Join(folder, "to/*/.*")); len(left) > 0 {
				t.Errorf("left behind: %q", left)
			}
		})
	}
}

// A host that sends without end, or only a part, leaves nothing.
func TestGetFromHostileHost(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		answer func(output io.Writer) (int, error)
		err    string
	}{
		"endless": {func(output io.Writer) (_ int, err error) {
			for err == nil {
				_, err = output.Write(make([]byte, 1<<16))
			}
			return 0, err
		}, "the host sends more than 10.0 MB"},
		"cut off": {func(output io.Writer) (int, error) {
			_, _ = io.WriteString(output, "half")
			return 0, io.ErrUnexpectedEOF
		}, "unexpected EOF"},
		"lying": {func(output io.Writer) (int, error) {
			_, _ = io.WriteString(output, "half")
			return 1, nil
		}, "exit status 1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := actor(t)
			a.most = 10_000_000
			a.Host = remote.New(&remotetest.Host{OnScript: func(_ context.Context, _ string, output io.Writer) (int, error) {
				return tt.answer(output)
			}}, remote.Settings{})
			t.Cleanup(a.Host.Close)
			err := a.Do(t.Context(), nodemap.Step{Name: "get", Get: &nodemap.Get{Path: "/var/log/x", To: "to"}}, nil)
			if err == nil || !strings.Contains(err.Error(), tt.err) {
				t.Errorf("error %v, want %q", err, tt.err)
			}
			if left := tree(t, filepath.Join(a.Local.Dir, "to/web1")); left != "" {
				t.Errorf("left behind: %s", left)
			}
		})
	}
}
