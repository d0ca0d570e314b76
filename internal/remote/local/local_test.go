package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

func TestDiffers(t *testing.T) {
	for _, tt := range []struct {
		called, node, id, name, pin string
		same                        bool
	}{
		{called: "desk", node: "desk", same: true},
		{called: "ci", node: "desk"},
		{called: "", node: "desk"},
		{called: "desk", node: "mine", name: "desk", same: true},
		{called: "desk", node: "desk", name: "other"},
		{called: "desk", node: "mine", id: "1", same: true},
		{called: "desk", node: "desk", id: "2"},
		{called: "desk", node: "desk", id: "1", name: "other"},
		{called: "desk", node: "desk", pin: "key A", same: true},
		{called: "desk", node: "desk", pin: "key B"},
		{called: "nixos", node: "nixos"},
		{called: "nixos", node: "nixos", id: "1", same: true},
	} {
		m := Machine{ID: "1", HostName: tt.called, HostKeys: []string{"key A"}}
		why := m.Differs(nodemap.Node{Name: tt.node, Expect: nodemap.Expect{MachineID: tt.id, HostName: tt.name}, SSH: nodemap.SSH{HostKey: tt.pin}})
		if (why == "") != tt.same {
			t.Errorf("%+v: Differs = %q", tt, why)
		}
	}
}

func TestSessionIsLikeALogin(t *testing.T) {
	var out, words strings.Builder
	status, err := Open(append(os.Environ(), "HOME=/usr", "TOKEN=secret")).Session(t.Context(), remote.Session{
		Command: "cat; pwd; echo no$TOKEN >&2; exit 3", Stdin: io.NopCloser(strings.NewReader("in ")), Stdout: &out, Stderr: &words,
	})
	if status != 3 || err != nil || out.String() != "in /usr\n" || words.String() != "no\n" {
		t.Errorf("status %d, %v, output %q and %q", status, err, &out, &words)
	}
}

type cancelling func()

func (c cancelling) Write(p []byte) (int, error) { c(); return len(p), nil }

func TestInterruptedSession(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	endless, _ := io.Pipe()
	status, err := Open(os.Environ()).Session(ctx, remote.Session{Command: "echo; cat", Stdin: endless, Stdout: cancelling(cancel), Stderr: io.Discard})
	if status != remote.NoStatus || !errors.Is(err, context.Canceled) {
		t.Errorf("status %d, %v", status, err)
	}
}

// A wrapper's lock or log must not reach a step of another user.
func TestSessionInheritsNoDescriptor(t *testing.T) {
	fd, err := syscall.Open(os.DevNull, syscall.O_RDONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Close(fd) }()
	status, err := Open(os.Environ()).Session(t.Context(), remote.Session{
		Command: fmt.Sprintf("[ ! -e /dev/fd/%d ]", fd), Stdin: io.NopCloser(strings.NewReader("")), Stdout: io.Discard, Stderr: io.Discard,
	})
	if status != 0 || err != nil {
		t.Errorf("status %d, %v: the session has descriptor %d", status, err, fd)
	}
}
