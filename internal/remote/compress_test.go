package remote

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// distant is a host whose connection asks for compression, and counts the bytes that it carries to the host.
type distant struct {
	here
	sent atomic.Int64
}

func (*distant) CompressesScripts() bool { return true }

func (h *distant) Session(ctx context.Context, s Session) (int, error) {
	s.Stdin = countedInput{s.Stdin, &h.sent}
	return h.here.Session(ctx, s)
}

type countedInput struct {
	io.ReadCloser
	bytes *atomic.Int64
}

func (c countedInput) Read(p []byte) (int, error) {
	n, err := c.ReadCloser.Read(p)
	c.bytes.Add(int64(n))
	return n, err
}

var padding = strings.Repeat(": 'a line that compresses well'\n", 3000)

// A compressed script behaves like a plain one. It runs exactly once, whatever the host's gzip does.
func TestCompressedScripts(t *testing.T) {
	t.Parallel()
	for _, sh := range hostShells(t) {
		for name, gzip := range map[string]string{
			"working":    "",
			"missing":    "echo 'gzip: not found' >&2; exit 127",
			"silent":     "exit 0",
			"stops half": "echo 'echo half'; exit 1",
		} {
			t.Run(sh+"/"+name, func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				host := &distant{here: here{sh: sh}}
				if gzip != "" {
					if err := os.WriteFile(filepath.Join(dir, "gzip"), []byte("#!/bin/sh\n"+gzip+"\n"), 0o755); err != nil {
						t.Fatal(err)
					}
					host.login = func(command string) string {
						return strings.Replace(command, "umask go-w; PATH=", "umask go-w; PATH="+dir+":", 1)
					}
				}
				r := over(t, host)
				rows := []struct {
					script, want, err string
					most              int64
				}{
					{script: "exit 3", err: "testing: exit status 3"},
					{script: `printf '+é\n\n'; cat; echo "$_packed$_unpacked"`, want: "+é\n\n\n"},
					{script: "trap 'echo trapped' EXIT; echo words >&2; exit 1", want: "trapped\n", err: "testing: words"},
					{script: "printf 1234", want: "1234", most: 4},
				}
				for _, tt := range rows {
					var out strings.Builder
					text := padding + "printf x >>" + dir + "/runs\n" + tt.script
					err := r.Run(t.Context(), Script{Doing: "testing", Text: text, Output: &out, Most: tt.most})
					if out.String() != tt.want || (err != nil || tt.err != "") && fmt.Sprint(err) != tt.err {
						t.Errorf("%s: got %q and %v, want %q and %q", tt.script, &out, err, tt.want, tt.err)
					}
				}
				if runs, _ := os.ReadFile(dir + "/runs"); len(runs) != len(rows) {
					t.Errorf("%d scripts ran %d times", len(rows), len(runs))
				}
				if sent := int(host.sent.Load()); (sent < len(padding)) != (gzip == "") {
					t.Errorf("sent %d bytes for %d scripts of %d", sent, len(rows), len(padding))
				}
			})
		}
	}
}

// Without a complete answer, nobody knows whether the script has run, so it is not sent again.
func TestLostCompressedScriptIsNotRepeated(t *testing.T) {
	t.Parallel()
	host := &distant{}
	r := over(t, host)
	if err := r.Run(t.Context(), Script{Doing: "testing", Text: padding + "kill -KILL $$; sleep 0.1"}); !IsLost(err) {
		t.Errorf("got %v, want a lost connection", err)
	}
	if err := r.Reopen(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := r.Run(t.Context(), Script{Doing: "testing", Text: padding}); err != nil || int(host.sent.Load()) > len(padding)/2 {
		t.Errorf("after reconnecting: %v, and %d bytes were sent in all", err, host.sent.Load())
	}
}

func TestIncompressibleScriptIsSentAsItIs(t *testing.T) {
	t.Parallel()
	data := make([]byte, 2*compressFrom)
	_, _ = rand.Read(data)
	text := ": " + base64.StdEncoding.EncodeToString(data)
	host := &distant{}
	if err := over(t, host).Run(t.Context(), Script{Doing: "testing", Text: text}); err != nil || int(host.sent.Load()) < len(text) {
		t.Errorf("got %v after %d bytes for a script of %d", err, host.sent.Load(), len(text))
	}
}

func TestEveryByteSurvivesPrintf(t *testing.T) {
	t.Parallel()
	var data []byte
	for pair := range 1 << 14 { // each byte is followed by digits, quotes and high bytes
		data = append(data, byte(pair), byte(pair>>8*4+pair>>6&3))
	}
	for _, sh := range hostShells(t) {
		for _, locale := range []string{"C", "C.UTF-8"} {
			cmd := exec.CommandContext(t.Context(), sh)
			cmd.Env = append(os.Environ(), "LC_ALL="+locale)
			cmd.Stdin = strings.NewReader("printf '" + formatFor(data) + "'")
			if out, err := cmd.Output(); err != nil || string(out) != string(data) {
				t.Errorf("%s in the locale %s printed %d bytes that are not our %d: %v", sh, locale, len(out), len(data), err)
			}
		}
	}
}
