package closure

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

const (
	// A stream of up to shortStream bytes travels inside its script. The open shell can run that, which saves four round trips.
	shortStream = 192 << 10
	// A longer one travels in pieces. The host starts three processes for each, and waits a minute for it.
	leastPiece, mostPiece = 32 << 10, 1 << 20
	// zstdWindow is how many bytes back the compressor can refer. Each copy needs twice as much memory.
	zstdWindow = 2 << 20
)

var errNotShort = errors.New("the stream is too long for a script")

// stream describes paths that reach a host's daemon one after the other; see receive.sh.
type stream struct {
	paths []narinfo.NarInfo
	// repairs says that they replace damaged paths.
	repairs bool
	// onlyShort has a stream fail with [errNotShort] before anything is sent, unless it fits into its script.
	onlyShort bool
	// source is the build host from which the host fetches it; empty if it comes from or through the deployer.
	source string
	unpack string
	inputs shell.Vars // the optional ones of receive.sh
}

// upload sends paths from the deployer's store. patches has those of the paths that don't go whole.
func (t *transfer) upload(ctx context.Context, s stream, patches map[string]*packing) error {
	if len(patches) > 0 {
		s.inputs = shell.Vars{"patches": true}
	}
	var compress func(io.Writer) (io.WriteCloser, error)
	compress, s.unpack = compressor(t.Compress.Level, t.host.zstd)
	failed, err := t.feed(ctx, s, func(_ context.Context, out io.Writer) error {
		compressed, err := compress(out)
		if err != nil {
			return err
		}
		w := requestWriter{out: compressed, asPlan: len(patches) > 0, repair: s.repairs}
		return cmp.Or(writePaths(w, t.root, s.paths, patches), compressed.Close())
	})
	if err != nil && failed != nil {
		return &refusal{failed.Error()}
	}
	return err
}

// compressor chooses how the deployer compresses a stream, and the command that undoes it. Every host has gzip.
func compressor(level int, hostHasZstd bool) (compress func(io.Writer) (io.WriteCloser, error), unpack string) {
	switch {
	case level == 0:
		return func(w io.Writer) (io.WriteCloser, error) { return unclosed{w}, nil }, "cat"
	case !hostHasZstd:
		return func(w io.Writer) (io.WriteCloser, error) { return gzip.NewWriter(w), nil }, "gzip -dc"
	}
	return func(w io.Writer) (io.WriteCloser, error) {
		return zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.EncoderLevelFromZstd(level)), zstd.WithWindowSize(zstdWindow),
			zstd.WithEncoderConcurrency(2), zstd.WithEncoderCRC(false)) // Nix checks each hash
	}, "zstd -dc"
}

type unclosed struct{ io.Writer }

func (unclosed) Close() error { return nil }

// writePaths writes the requests that add paths from the store below root.
func writePaths(w requestWriter, root string, paths []narinfo.NarInfo, patches map[string]*packing) error {
	size := plainFrame
	if w.asPlan {
		size = plannedFrame
	}
	frames := bufio.NewWriterSize(w, size)
	var rebuilt *packing // the bundle whose new archives the host has
	for _, p := range paths {
		var err error
		if b := patches[p.StorePath]; b == nil {
			err = w.add(p, frames, func(w io.Writer) error { return nar.Write(w, root+p.StorePath, p.NarSize) })
		} else {
			if b != rebuilt {
				rebuilt = b
				err = b.writePatch(w)
			}
			begin := b.offset(p.StorePath)
			w.addFromHost(p, func(at, size int64) { w.instruct("take", begin+at, size) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// feed passes what send writes to the host as it comes. It returns the errors of send and of the host.
func (t *transfer) feed(ctx context.Context, s stream, send func(context.Context, io.Writer) error) (failed, err error) {
	r, w := io.Pipe()
	sending, stop := context.WithCancel(ctx)
	isShort := make(chan bool, 2)
	out := &pieces{to: w, total: &t.wire, began: time.Now(), isLong: sync.OnceFunc(func() { isShort <- false })}
	var source conc.WaitGroup
	source.Go(func() {
		if err := send(sending, out); sending.Err() == nil && !errors.Is(err, io.ErrClosedPipe) {
			failed = err
		}
		isShort <- true
		out.finish()
		_ = w.Close()
	})
	switch {
	case <-isShort:
		source.Wait()
		t.wire.Add(int64(out.held.Len()))
		s.inputs = maps.Collect(maps.All(s.inputs))
		s.inputs["inline"] = base64.StdEncoding.EncodeToString(out.held.Bytes()) + "\n" // never empty
		err = t.receive(ctx, s, nil)
	case s.onlyShort:
		err = errNotShort
	default:
		err = t.receive(ctx, s, r)
	}
	stop()
	_ = r.Close()
	source.Wait()
	return failed, err
}

// pieces writes each piece behind a line with its size. It holds everything back while the stream may still be short.
type pieces struct {
	to     io.Writer
	total  *bytesize.Counter
	began  time.Time
	isLong func()

	held    bytes.Buffer
	written int64
}

func (p *pieces) Write(data []byte) (int, error) {
	p.held.Write(data)
	if p.written == 0 && p.held.Len() <= shortStream {
		return len(data), nil
	}
	p.isLong()
	for {
		// About two seconds' worth. ssh takes the first megabytes at once, so they say nothing about the link.
		size := p.written / max(16, int64(time.Since(p.began)/(2*time.Second)))
		size = min(max(size, leastPiece), mostPiece)
		if int64(p.held.Len()) < size {
			return len(data), nil
		}
		if err := p.put(p.held.Next(int(size))); err != nil {
			return 0, err
		}
	}
}

func (p *pieces) put(piece []byte) error {
	if _, err := fmt.Fprintln(p.to, len(piece)); err != nil {
		return err
	}
	n, err := p.to.Write(piece)
	p.written += int64(n)
	p.total.Add(int64(n))
	return err
}

// finish ends a long stream. If that fails, the host has stopped reading, and says why.
func (p *pieces) finish() {
	if p.written > 0 {
		_ = p.put(p.held.Bytes())
		_ = p.put(nil)
	}
}

// receive runs receive.sh. The error is a [*refusal] if the host then lacks any part of the job's closure.
func (t *transfer) receive(ctx context.Context, s stream, input io.Reader) error {
	// The daemon would go on with the next path after an error.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if s.repairs {
		t.arrivals.lacks(s.paths)
		defer t.meter(ctx, withDetail("to repair them"))()
	}
	t.arrivals.restart(nil)
	defer t.arrivals.restart(s.paths)
	next := 0
	answers := answerReader{failed: func(message string) { cancel(&refusal{message}) }, done: func() {
		if 0 < next && next <= len(s.paths) {
			t.arrivals.advance(s.paths[next-1].StorePath, stored, "", time.Now())
		}
		if next < len(s.paths) {
			t.arrivals.advance(s.paths[next].StorePath, fetching, s.source, time.Now())
		}
		next++
	}}
	output := t.newOutput()
	output.findStall = func() *stallError { return t.streamStall(s) }
	output.drop = func(line string) bool {
		t.arrivals.move(time.Now()) // the line is from the daemon, or from moving in assemble.sh
		if line == "leftovers yes" {
			t.leftovers = true
		}
		return answers.read(line)
	}
	inputs := shell.Vars{
		"toplevel": t.job.Toplevel, "roots": t.job.lines(), "missing": pathLines(s.paths),
		"greeting": printfFormat(greeting()), "unpack": s.unpack, "window_log": delta.WindowLog,
	}
	maps.Copy(inputs, s.inputs)
	script := remote.Script{Doing: "sending the closure", Text: program("receive.sh", inputs), Input: input, Attended: input != nil}
	err := t.runNix(ctx, script, output)
	if refused, ok := errors.AsType[*refusal](context.Cause(ctx)); ok {
		return refused
	}
	return err
}
