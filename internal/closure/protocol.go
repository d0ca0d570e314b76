package closure

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"strings"

	"github.com/charmbracelet/x/ansi"
	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/nix-community/go-nix/pkg/narinfo/signature"
	"github.com/nix-community/go-nix/pkg/wire"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// These are numbers of the protocol of `nix-daemon --stdio`; see worker-protocol.hh and daemon.cc in Nix.
const (
	clientMagic = 0x6e697863
	// Lix speaks only this version, and later ones begin with an exchange that would cost a round trip.
	clientVersion = 1<<8 | 35
	narFromPath   = 38
	// AddMultipleToStore would report an error only after it has read all further paths.
	addToStoreNar = 39
)

// The daemon keeps a whole frame in memory. The frames of a plan are larger, because each costs the host a process.
const plainFrame, plannedFrame = 64 << 10, 512 << 10

// encode returns numbers, strings and lists of strings in Nix's wire format.
func encode(values ...any) []byte {
	var b bytes.Buffer // writing to it can't fail
	for _, value := range values {
		switch v := value.(type) {
		case bool:
			_ = wire.WriteBool(&b, v)
		case int:
			_ = wire.WriteUint64(&b, uint64(v)) // #nosec G115 -- constants and lengths
		case uint64:
			_ = wire.WriteUint64(&b, v)
		case string:
			_ = wire.WriteString(&b, v)
		case []string:
			b.Write(encode(len(v)))
			for _, item := range v {
				b.Write(encode(item))
			}
		default:
			panic(fmt.Sprintf("Nix's protocol has no %T", value))
		}
	}
	return b.Bytes()
}

// greeting is what a client says first. The last two fields are obsolete.
func greeting() []byte { return encode(clientMagic, clientVersion, 0, 0) }

// addRequest is what precedes the archive of a path. It has all that the deployer knows about the path. The daemon checks
// the hash, and the signatures too unless it trusts the user.
func addRequest(p narinfo.NarInfo, repair bool) []byte {
	var deriver string
	if p.Deriver != "" {
		deriver = storepath.Dir + "/" + p.Deriver
	}
	signatures := lists.Map(p.Signatures, signature.Signature.String)
	const registeredNow, builtThere, skipSignatures = 0, false, true
	return encode(addToStoreNar, p.StorePath, deriver, hex.EncodeToString(p.NarHash.Digest()), references(p),
		registeredNow, p.NarSize, builtThere, signatures, p.CA, repair, skipSignatures)
}

// printfFormat returns one word with which printf prints these bytes.
func printfFormat(data []byte) string {
	var format strings.Builder
	escaped := true // so that the format doesn't begin like an option
	for _, b := range data {
		isLetter := 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z'
		// A digit would continue the escape before it.
		escaped = !isLetter && (escaped || !strings.ContainsRune("0123456789/.-", rune(b)))
		if escaped {
			fmt.Fprintf(&format, `\%o`, b)
		} else {
			format.WriteByte(b)
		}
	}
	return format.String()
}

// requestWriter writes the requests that add paths to a store. If the host has to put archives in between, it writes a plan
// for that instead; see assemble.sh. It leaves errors to the next frame, or to whoever closes out.
type requestWriter struct {
	out            io.Writer
	asPlan, repair bool
}

func (w requestWriter) literal(data []byte) {
	if w.asPlan {
		w.instruct("print", printfFormat(data))
	} else {
		_, _ = w.out.Write(data)
	}
}

func (w requestWriter) instruct(words ...any) { _, _ = fmt.Fprintln(w.out, words...) }

// Write writes one frame of an archive.
func (w requestWriter) Write(frame []byte) (int, error) {
	w.literal(encode(len(frame)))
	if w.asPlan {
		w.instruct("pass", len(frame))
	}
	return w.out.Write(frame)
}

// add adds a path whose archive travels with the request. frames must be a buffer in front of w.
func (w requestWriter) add(p narinfo.NarInfo, frames *bufio.Writer, archive func(io.Writer) error) error {
	w.literal(addRequest(p, w.repair))
	if err := archive(frames); err != nil {
		return err
	}
	err := frames.Flush()
	w.literal(encode(0))
	return err
}

// addFromHost adds a path whose archive the host has from elsewhere. part must write the instruction for a range of it.
func (w requestWriter) addFromHost(p narinfo.NarInfo, part func(at, size int64)) {
	w.literal(addRequest(p, w.repair))
	for at := int64(0); at < narSize(p); at += plannedFrame {
		size := min(plannedFrame, narSize(p)-at)
		w.literal(encode(int(size)))
		part(at, size)
	}
	w.literal(encode(0))
}

// answerReader follows what the daemon prints, with a line break in the place of each NUL. That is enough for progress and
// for the text of an error, and nothing else depends on it.
type answerReader struct {
	// done is called after the greeting and after each path, and failed with the daemon's error.
	done   func()
	failed func(message string)

	inError, ended bool
	message        []string
}

// These are STDERR_LAST and STDERR_ERROR as they appear in the output.
const doneMark, errorMark = "stla", "ptxc"

// read takes a line, and reports whether to drop it. Only the errors of Nix and of the script remain.
func (r *answerReader) read(line string) (drop bool) {
	const mostLines = 10
	isText := len(line) > 2 && line != "Error" // shorter ones are numbers, and this word is the type of an error
	switch {
	case r.ended:
	case r.inError && isText && len(r.message) < mostLines:
		r.message = append(r.message, ansi.Strip(line))
	case len(r.message) > 0:
		r.ended = true
		if text := strings.Join(r.message, " "); !strings.Contains(text, "invalid operation 0") { // see last_request in archives.sh
			r.failed("error: " + text)
		}
	case strings.HasSuffix(line, errorMark):
		r.inError = true
	case strings.HasSuffix(line, doneMark):
		r.done()
	default:
		return !strings.Contains(line, "error:")
	}
	return true
}
