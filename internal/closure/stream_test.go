package closure

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// readPieces does what the function pieces in receive.sh does.
func readPieces(t *testing.T, input io.Reader) []byte {
	var all bytes.Buffer
	for in := bufio.NewReader(input); ; {
		var size int64
		if _, err := fmt.Fscanln(in, &size); err != nil || size > mostPiece {
			t.Errorf("a piece of %d bytes: %v", size, err)
		}
		if n, _ := io.CopyN(&all, in, size); n == 0 {
			return all.Bytes()
		}
	}
}

func TestOnlyAShortStreamTravelsInItsScript(t *testing.T) {
	for _, size := range []int{0, 1, shortStream, shortStream + 1, shortStream + leastPiece, 20 << 20} {
		data := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data)
		arrived := false
		c := &transfer{h: scriptedHost{run: func(_ context.Context, s remote.Script) error {
			if size <= shortStream {
				arrived = !s.Attended && strings.Contains(s.Text, "inline='"+base64.StdEncoding.EncodeToString(data)+"\n'")
			} else {
				arrived = bytes.Equal(readPieces(t, s.Input), data)
			}
			return nil
		}}}
		send := func(_ context.Context, w io.Writer) error {
			_, err := io.Copy(w, io.LimitReader(bytes.NewReader(data), int64(size)))
			return err
		}
		if failed, err := c.feed(t.Context(), stream{}, send); failed != nil || err != nil || !arrived || c.wire.Load() != int64(size) {
			t.Errorf("%d bytes: arrived: %t, counted %d, errors %v and %v", size, arrived, c.wire.Load(), failed, err)
		}
		if _, err := c.feed(t.Context(), stream{onlyShort: true}, send); errors.Is(err, errNotShort) != (size > shortStream) {
			t.Errorf("%d bytes that must be short: %v", size, err)
		}
	}
}

func TestOnlyTheStoreProvesAStream(t *testing.T) {
	for _, tt := range []struct {
		name, daemon, want string
		room, free, valid  int
	}{
		{name: "enough room", room: 4096, free: 4096, daemon: "head -c 10", want: "hellopaths0\n"},
		{name: "too little", room: 4096, free: 4095, want: "1\n"},
		{name: "a tiny copy to a full disk", daemon: "head -c 10", want: "hellopaths0\n"},
		{name: "the daemon is content, but the store lacks a path", daemon: ":", valid: 1, want: "1\n"},
		{name: "the daemon is killed", daemon: "exit 137", valid: 1, want: "error: nix-daemon was killed by signal 9\n1\n"},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Allow("base64", "mktemp")
			h.Mkdir("/run")
			h.StandIn("df", scripttest.Print("Filesystem 1024-blocks Used Available", fmt.Sprint("/dev/a 9999 1 ", tt.free, " 1% /")))
			h.StandIn("nix-daemon", tt.daemon)
			h.Answer("nix-store", "--check-validity *", fmt.Sprint("exit ", tt.valid))
			text := program("receive.sh", shell.Vars{
				"toplevel": "", "roots": nartest.Small, "missing": nartest.Small, "greeting": "hello", "unpack": "cat", "window_log": 0,
				"inline": base64.StdEncoding.EncodeToString([]byte("paths")), "room": tt.room,
			})
			if got := h.Run("(\n" + text + "\n); echo $?"); got.Stdout != tt.want {
				t.Errorf("expected %q, got %+v", tt.want, got)
			}
		})
	}
}
