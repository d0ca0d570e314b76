package closure

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"strings"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// relayPiece is how many bytes the deployer relays at once. The host starts three programs for each piece.
const relayPiece = 512 << 10

// stream describes archives that reach a host one after the other; see receive.sh.
type stream struct {
	paths []narinfo.NarInfo
	// pack and unpack are the commands that compress on the build host and decompress on the host.
	pack, unpack string
	// served says that the archives come from `nix-store --serve`, whose greeting precedes them.
	served bool
	// repairs says that they replace damaged paths.
	repairs bool
	// login has the inputs with which the host fetches them from the build host; nil if they come through the deployer.
	login shell.Vars
}

// streamOf returns the stream of some paths from the job's build host.
func (t *transfer) streamOf(paths []narinfo.NarInfo) stream {
	s := stream{paths: paths, pack: "gzip -1", unpack: "gzip -dc", served: t.job.From.serves}
	switch {
	case t.Compress.Level == 0:
		s.pack, s.unpack = "cat", "cat"
	case t.job.From.zstd && t.host.zstd:
		s.pack, s.unpack = fmt.Sprintf("zstd -c -T0 -%d", t.Compress.Level), "zstd -dc"
	}
	return s
}

// source returns the command that prints the archives on the build host, and its input in base64.
func (s stream) source() (command, input string) {
	if s.served {
		return "nix-store --serve", requests(s.paths)
	}
	return "xargs -n 1 nix-store --dump", base64.StdEncoding.EncodeToString([]byte(pathLines(s.paths)))
}

// receiveText is receive.sh for a stream.
func (t *transfer) receiveText(s stream) string {
	method := "serve"
	if s.repairs {
		method = "repair"
	} else if t.host.noServe {
		method = "copy"
	}
	var heads []string
	for _, p := range s.paths {
		if method == "serve" {
			heads = append(heads, fmt.Sprint(p.NarSize, " ", encoded(func(w *bytes.Buffer) { announce(w, p) })))
			continue
		}
		name := path.Base(p.StorePath)
		p.URL, p.Compression = "nar/"+name, "none"
		heads = append(heads, fmt.Sprint(p.NarSize, " ", base64.StdEncoding.EncodeToString([]byte(p.String())), " ", name))
	}
	inputs := shell.Vars{
		"toplevel": t.job.Toplevel, "roots": t.job.lines(), "missing": pathLines(s.paths), "unpack": s.unpack,
		"method": method, "served": s.served, "greeting": requests(nil), "heads": strings.Join(heads, "\n"),
		"address": "", "port": "", "user": "", "inner_address": "", "inner_port": "", "host_keys": "", "key_size": 0,
	}
	maps.Copy(inputs, s.login)
	return program("receive.sh", inputs)
}

// receive runs receive.sh. The error is a [*refusal] when the host still lacks something.
func (t *transfer) receive(ctx context.Context, s stream, input io.Reader, way string) error {
	t.arrivals.lacks(s.paths)
	defer t.meter(ctx, withDetail(way))()
	source := ""
	if s.login != nil {
		source = t.job.From.Name
	}
	next := 0
	output := t.newOutput()
	output.watch = func(line string) bool {
		if line != "next" {
			return false
		}
		if 0 < next && next <= len(s.paths) {
			t.arrivals.advance(s.paths[next-1].StorePath, stored, source, time.Now())
		}
		if next < len(s.paths) {
			t.arrivals.advance(s.paths[next].StorePath, fetching, source, time.Now())
		}
		next++
		return true
	}
	return t.runNix(ctx, t.h, remote.Script{Doing: "receiving the closure", Text: t.receiveText(s), Input: input}, output)
}

// feed passes what send writes to the host as it comes. It returns the errors of send and of the host.
func (t *transfer) feed(ctx context.Context, s stream, way string, send func(context.Context, io.Writer) error) (failed, err error) {
	r, w := io.Pipe()
	sending, stop := context.WithCancel(ctx)
	var source conc.WaitGroup
	source.Go(func() {
		out := bufio.NewWriterSize(pieces{w, &t.sent.WireBytes}, relayPiece)
		if err := send(sending, out); sending.Err() == nil && !errors.Is(err, io.ErrClosedPipe) {
			failed = err
		}
		// If these fail, the host has stopped reading, and says why.
		_ = out.Flush()
		_, _ = io.WriteString(w, "0\n")
		_ = w.Close()
	})
	err = t.receive(ctx, s, r, way)
	stop()
	_ = r.Close()
	source.Wait()
	return failed, err
}

// pieces writes each piece behind a line with its size, and counts the bytes.
type pieces struct {
	to    io.Writer
	total *int64
}

func (p pieces) Write(piece []byte) (int, error) {
	if _, err := fmt.Fprintln(p.to, len(piece)); err != nil {
		return 0, err
	}
	n, err := p.to.Write(piece)
	*p.total += int64(n)
	return n, err
}
