package remote

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/gzip"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed compress.sh
var unpackScript string

// compressFrom is the length from which a script is compressed. TCP sends about this much in its first round trip.
const compressFrom = 14 << 10

// runCompressed is [Runner.runInShell], but sends a long script compressed if the connection asks for that. Once a host has
// failed to unpack a script, it gets that one and all later ones as they are.
func (r *Runner) runCompressed(ctx context.Context, s Script) error {
	c, ok := r.connection.(interface{ CompressesScripts() bool })
	if !ok || !c.CompressesScripts() || r.cannotUnpack.Load() || len(s.Text) < compressFrom {
		return r.runInShell(ctx, s)
	}
	packed, output := s, &unpackedOutput{to: s.Output}
	packed.Text = selfUnpacking(s.Text)
	if len(packed.Text) > len(s.Text)*3/4 { // it carries compressed data already
		return r.runInShell(ctx, s)
	}
	packed.Output = output
	if s.Output == nil {
		output.to, packed.Most = io.Discard, -1
	} else if s.Most >= 0 {
		packed.Most = cmp.Or(s.Most, MostAnswer) + 1 // for the first byte
	}
	err := r.runInShell(ctx, packed)
	// Only an answer that is complete proves that the script has not run.
	if _, ended := errors.AsType[*ExitError](err); ended && !output.unpacked {
		r.cannotUnpack.Store(true)
		return r.runInShell(ctx, s)
	}
	return err
}

// selfUnpacking returns a script that unpacks the given one and runs it.
func selfUnpacking(script string) string {
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // only an invalid level fails
	_, _ = io.WriteString(w, script)                           // writing to a buffer can't fail
	_ = w.Close()
	return shell.Assign(shell.Vars{"_packed": formatFor(packed.Bytes())}) + shell.WithoutComments(unpackScript)
}

// formatFor returns a format with which printf prints some bytes. It is about 7% longer than they are, where base64 would add a third.
// Besides those that mean something to printf, it escapes NUL, the quote, and the two bytes that bash uses as marks. In a locale
// with multibyte characters, a high byte at the end could swallow the closing quote.
func formatFor(data []byte) string {
	var format strings.Builder
	for i, b := range data {
		if strings.IndexByte("\\%\x00'\x01\x7f", b) >= 0 || i == len(data)-1 {
			fmt.Fprintf(&format, `\%03o`, b)
		} else {
			format.WriteByte(b)
		}
	}
	return format.String()
}

// unpackedOutput takes from a script's output the first byte, by which compress.sh says that the script begins.
type unpackedOutput struct {
	to       io.Writer
	unpacked bool
}

func (o *unpackedOutput) Write(p []byte) (int, error) {
	rest := p
	if !o.unpacked && len(p) > 0 {
		o.unpacked, rest = true, p[1:]
	}
	if len(rest) == 0 {
		return len(p), nil
	}
	_, err := o.to.Write(rest)
	return len(p), err
}
