package closure

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/storefiles"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestBuildHostScripts(t *testing.T) {
	b := &BuildHost{id: "RUN"}
	tooltest.CheckScript(t, "build host", b.text("begin"))
}

// An offer works once, and the user's own keys outlive it.
func TestOffer(t *testing.T) {
	tooltest.Need(t, "nix-store")
	tooltest.Need(t, "flock")
	home, b := t.TempDir(), &BuildHost{id: "RUN"}
	sh := func(script string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
		cmd.Dir, cmd.Env = home, append(os.Environ(), "HOME="+home, "NIX_REMOTE=dummy://")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	keysAfter := func(script string) string {
		t.Helper()
		if out, err := sh(script); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		text, _ := os.ReadFile(filepath.Join(home, ".ssh/authorized_keys"))
		return string(text)
	}
	const stay = "restrict,x K deploy-ssh-offer:99999999999:OTHER:C\nssh-ed25519 OWN no newline"
	keysAfter("mkdir .ssh; printf 'restrict,x K deploy-ssh-offer:1:KILLED:D\n" + stay + "' >.ssh/authorized_keys")
	keysAfter(b.text("begin"))
	keysAfter(b.text("offer", "A", "FIRST", "printf archives", "cat"))
	keys := keysAfter(b.text("offer", "B", "SECOND", "printf archives", "cat"))
	forced := regexp.MustCompile(`\nrestrict,expiry-time="\d{14}",command="(.*)" FIRST `).FindStringSubmatch(keys)
	if forced == nil {
		t.Fatalf("no restricted key in\n%s", keys)
	}
	if out, err := sh(forced[1]); err != nil || out != "\ndeploy-ssh archives\narchives" {
		t.Errorf("the first login got %q, %v; want what the script prints", out, err)
	}
	if _, err := sh(forced[1]); err == nil {
		t.Error("the offer works twice")
	}
	if keys := keysAfter(b.text("withdraw", "A")); strings.Contains(keys, "FIRST") || !strings.Contains(keys, "SECOND") {
		t.Errorf("after the first copy:\n%s", keys)
	}
	if keys := keysAfter(b.text("end")); keys != stay+"\n" {
		t.Errorf("after the run:\n%s", keys)
	}
	keysAfter("mv .ssh/authorized_keys managed; ln -s ../managed .ssh/authorized_keys;" + b.text("begin"))
	if out, err := sh(b.text("offer", "A", "FIRST", ":", "cat")); err == nil || !strings.Contains(out, "is a link") {
		t.Errorf("with a link: %q, %v", out, err)
	}
}

func FuzzParted(f *testing.F) {
	f.Add("mess", "ages\x00out\x00put")
	f.Add("messages\x00", "\x00")
	f.Fuzz(func(t *testing.T, first, second string) {
		var messages bytes.Buffer
		p := parted{messages: &messages, most: 1 << 30}
		_, _ = p.Write([]byte(first))
		_, _ = p.Write([]byte(second))
		if before, after, _ := strings.Cut(first+second, "\x00"); messages.String() != before || p.rest.String() != after {
			t.Errorf("got %q and %q", &messages, &p.rest)
		}
	})
}

// liar is a build host with one answer to everything.
type liar []byte

func (l liar) Run(_ context.Context, s remote.Script) error {
	_, err := s.Output.Write(l)
	return err
}

func (liar) Reopen(context.Context) error { return nil }

func TestAnswersOfABuildHostAreBounded(t *testing.T) {
	var bomb bytes.Buffer
	w := gzip.NewWriter(&bomb)
	_, _ = w.Write(make([]byte, remote.MostAnswer+1))
	_ = w.Close()
	for name, tt := range map[string]struct {
		answer   []byte
		messages io.Writer
	}{
		"compressed":      {bomb.Bytes(), nil},
		"behind messages": {make([]byte, remote.MostAnswer+2), io.Discard},
	} {
		b := &BuildHost{Host: liar(tt.answer), sessions: make(chan struct{}, 1)}
		if _, err := b.Run(t.Context(), child.Command{Name: "readlink", Stderr: tt.messages}); !errors.As(err, new(*remote.LimitError)) {
			t.Errorf("%s: got %v, want an answer that is too long", name, err)
		}
	}
}

// gone is a machine that has stopped answering.
type gone struct{}

func (gone) Run(context.Context, remote.Script) error { return &remote.Error{Kind: remote.Lost} }
func (gone) Reopen(context.Context) error             { return &remote.Error{Kind: remote.Unreachable} }

// A plan takes an error of a connection for one of the node's, connects to that again, and calls it unreachable.
func TestALostBuildHostIsNoLostNode(t *testing.T) {
	store := storefiles.There{Host: (&BuildHost{Name: "builder", Host: gone{}, sessions: make(chan struct{}, 1)}).Reader(), Dir: "/nix/store"}
	_, listErr := store.List(t.Context(), []files.Folder{{Path: "/a"}})
	_, readErr := store.Read(t.Context(), []string{"/a"}, 1)
	for _, err := range []error{listErr, readErr} {
		if errors.As(err, new(*remote.Error)) || !strings.Contains(fmt.Sprint(err), "build host builder: ") {
			t.Errorf("%T: %v", err, err)
		}
	}
}
