package closure

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"
	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// A command takes further bundles while it has fewer bytes of patches, which a lost connection wastes, and needs less
// room on the host.
const batchBytes, batchRoom = 4 << 20, 512 << 20

// patchMemoryShare says which part of a host's free memory a patch may take, unless the operator has asked for patches.
const patchMemoryShare = 4

// piece is how many bytes the host confirms at once.
const piece = 32 << 10

// patchCache is where the address of the cache begins that patch.sh makes.
const patchCache = "file:///nix/var/deploy-ssh-patches."

// patcher sends the patches of one copy. Workers pack ahead, and each command takes what is ready.
type patcher struct {
	Patches
	notes   []string
	missing int
	// choose is nil once it has answered.
	choose func(*Patches) ([]delta.Bundle, error)
	link   *linkWatch
	packer *delta.Packer
	// room is what the host has free beside the missing paths.
	room int64
	// memory is how much of it the host may use to apply a patch.
	memory int64
	// queue has the bundles that have not arrived yet, in their order.
	queue   []*packing
	fates   fates
	refused bool // a command has failed
	workers sync.WaitGroup
	cancel  context.CancelFunc

	// These are for the meter. doing is nil when no patch is left.
	wire  bytesize.Counter
	doing atomic.Pointer[string]
}

// packing is a bundle whose patch is there when done is closed.
type packing struct {
	delta.Bundle
	done  chan struct{}
	patch delta.Patch
	err   error
}

// scratch is the most that a bundle needs on the host: the old archives, a window of them, and the new ones twice.
func scratch(b delta.Bundle) int64 {
	fresh, old := b.Sizes()
	return 2 * (fresh + old)
}

// newPatcher returns one that sends nothing, unless the copy thinks of patches. The caller must stop it.
func (t *transfer) newPatcher(ctx context.Context) *patcher {
	p := &patcher{link: t.link, packer: t.Packer, missing: len(t.missing), room: math.MaxInt64, cancel: func() {}}
	if t.host.storeFree >= 0 {
		p.room = t.host.storeFree - narBytes(t.missing)
	}
	p.memory = t.host.capacity.Free()
	if t.Delta != nodemap.DeltaAlways {
		p.memory /= patchMemoryShare
	}
	if t.thinksOfPatches(t.missing) {
		p.choose = func(counts *Patches) ([]delta.Bundle, error) { return t.choosePatches(ctx, counts) }
	}
	return p
}

// send brings the paths that go as patches. After a lost connection, another call goes on. Any other failure only
// leaves paths to go whole. config names the caches for whatever the patched paths refer to.
func (p *patcher) send(ctx context.Context, run func(remote.Script) error, job Job, config string, output *nixOutput) error {
	defer p.doing.Store(nil)
	err := p.begin(ctx)
	for err == nil && len(p.queue) > 0 {
		var batch []*packing
		p.tell("making a patch")
		if batch, err = p.ready(ctx); len(batch) > 0 {
			err = p.deliver(run, job, config, batch, output)
		}
		// A cache that fails once must not cost all other patches.
		if errors.As(err, new(*refusal)) && !p.refused {
			p.refused, err = true, nil
		}
	}
	if err == nil || isInterrupted(err) || ctx.Err() != nil {
		return err
	}
	p.giveUp(err.Error())
	return nil
}

// isInterrupted reports whether a command was cut short, so that it is worth repeating.
func isInterrupted(err error) bool { return remote.IsLost(err) || errors.As(err, new(*stallError)) }

// giveUp leaves the remaining paths to go whole.
func (p *patcher) giveUp(why string) {
	if p.Whole == nil || p.choose == nil && len(p.queue) == 0 { // it has not begun, or is done
		return
	}
	p.stop()
	left := p.missing - p.Paths
	for _, n := range p.Whole {
		left -= n
	}
	p.choose, p.queue = nil, nil
	p.failed(left, why)
}

// ruledOut waits for the measurement that has begun, and reports whether the link is too fast for patches.
func (p *patcher) ruledOut() bool {
	p.doing.Store(new("measuring the link"))
	defer p.doing.Store(nil)
	return p.link.provesFast()
}

// begin chooses the bundles and starts the workers, once.
func (p *patcher) begin(ctx context.Context) error {
	if p.choose == nil {
		return nil
	}
	p.Whole = map[string]int{}
	defer p.packer.Hold()() // the workers get the memory of those that were timed
	bundles, err := p.choose(&p.Patches)
	if err != nil {
		return err
	}
	p.choose = nil
	todo := make(chan *packing, len(bundles))
	for _, b := range bundles {
		if scratch(b) > p.room {
			p.goWhole(len(b), noRoom)
			continue
		}
		if b.Memory() > p.memory {
			p.goWhole(len(b), noMemory)
			continue
		}
		next := &packing{Bundle: b, done: make(chan struct{})}
		p.queue = append(p.queue, next)
		todo <- next
	}
	close(todo)
	ctx, p.cancel = context.WithCancel(ctx)
	for range p.packer.Workers() {
		release := p.packer.Hold()
		p.workers.Go(func() {
			defer release()
			for next := range todo {
				next.patch, next.err = p.packer.Patch(ctx, next.Bundle)
				close(next.done)
			}
		})
	}
	return nil
}

// tell sets what the meter shows.
func (p *patcher) tell(doing string) {
	left := 0
	for _, b := range p.queue {
		left += len(b.Bundle)
	}
	p.doing.Store(new(fmt.Sprintf("%d of %d paths left, %s", left, p.missing, doing)))
}

// stop ends the workers.
func (p *patcher) stop() {
	p.cancel()
	p.workers.Wait()
}

// ready waits for the first bundle of the queue, and returns it with those behind it that are packed. It drops those
// that have no patch.
func (p *patcher) ready(ctx context.Context) (batch []*packing, err error) {
	size, room := int64(0), min(p.room, batchRoom)
	for len(batch) < len(p.queue) && size < batchBytes {
		next := p.queue[len(batch)]
		if len(batch) > 0 && (!isClosed(next.done) || scratch(next.Bundle) > room || len(next.patch.Frames) == 0) {
			break
		}
		<-next.done // the workers end with ctx
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case next.err != nil:
			p.failed(len(next.Bundle), next.err.Error())
		case len(next.patch.Frames) == 0:
			p.goWhole(len(next.Bundle), savesLittle)
		default:
			batch, size, room = append(batch, next), size+next.patch.Size, room-scratch(next.Bundle)
			continue
		}
		p.queue = p.queue[1:]
	}
	return batch, nil
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// deliver sends the first bundles of the queue in one command, and takes them off the queue.
func (p *patcher) deliver(run func(remote.Script) error, job Job, config string, batch []*packing, output *nixOutput) error {
	text, input, err := patchCommand(job, config, batch)
	if err != nil {
		return err
	}
	p.fates.expect(batch)
	size, got := int64(0), int64(0)
	for _, b := range batch {
		size += b.patch.Size
	}
	output.watch = func(line string) bool {
		if line != "received" {
			return p.fates.read(line)
		}
		if got += piece; got < size {
			p.tell("patches: " + bytesize.Text(got) + " of " + bytesize.Text(size))
		} else {
			p.tell("the host applies patches")
		}
		return true
	}
	err = run(remote.Script{Doing: "applying patches on the host", Text: text, Input: io.TeeReader(input, &p.wire)})
	output.watch = nil
	if isInterrupted(err) {
		return err
	}
	for _, b := range batch {
		p.count(b, err)
	}
	p.queue = p.queue[len(batch):]
	return err
}

// count adds the paths of a bundle, whose command has ended with err.
func (p *patcher) count(b *packing, err error) {
	var patched delta.Bundle
	for _, pair := range b.Bundle {
		switch f := p.fates.of[pair.New.StorePath]; {
		case f.whole != "":
			p.failed(1, f.whole)
		case err == nil || f.arrived:
			patched = append(patched, pair)
		default:
			p.failed(1, err.Error())
		}
	}
	if len(patched) == 0 {
		return
	}
	size, _ := patched.Sizes()
	total, _ := b.Sizes()
	p.Paths, p.NarBytes, p.Bytes = p.Paths+len(patched), p.NarBytes+size, p.Bytes+b.patch.Size
	p.WholeBytes += int64(float64(b.patch.Whole) * (float64(size) / float64(total)))
}

// A copy reports so many different failures in their own words, with up to so many characters each.
const mostFailures, mostReason = 3, 400

// failed counts paths that go whole because something went wrong.
func (p *patcher) failed(paths int, why string) {
	switch why = fmt.Sprintf("%.*s", mostReason, strings.ReplaceAll(why, "\n", "; ")); {
	case paths == 0:
	case p.Whole[why] > 0:
	case len(p.notes) < mostFailures:
		p.notes = append(p.notes, message.SentInFull+": "+why)
	default:
		why = "further failures"
	}
	p.goWhole(paths, why)
}

// report adds the patches to the result of a copy.
func (p *patcher) report(sent *Sent) {
	if p.Whole == nil {
		return
	}
	sent.Patches = &p.Patches
	if p.Paths > 0 {
		note := fmt.Sprintf("sent %s as patches instead of %s", bytesize.Text(p.Bytes), bytesize.Text(p.WholeBytes))
		if sent.FromHere > p.Paths {
			note += fmt.Sprintf(", and %s for whole paths", bytesize.Text(sent.WireBytes-p.wire.Load()))
		}
		sent.Notes = append(sent.Notes, note)
	}
	sent.Notes = slices.Concat(sent.Notes, p.lostBases(), p.notes)
}

// patchCommand returns patch.sh for some bundles, and its input.
func patchCommand(job Job, config string, batch []*packing) (text string, input io.Reader, err error) {
	var plan bytes.Buffer
	var missing []string
	var frames []io.Reader
	size := int64(0)
	for i, b := range batch {
		var old []narinfo.NarInfo
		var parts, paths []string
		for _, f := range b.patch.Frames {
			frame := f.Open()
			parts = append(parts, fmt.Sprintf("%d:%d:%d:%d", f.Old.At, f.Old.Size, size, frame.Size()))
			frames, size = append(frames, frame), size+frame.Size()
		}
		for _, pair := range b.Bundle {
			info, hash := pair.New, storepath.Hash(pair.New.StorePath)
			info.URL, info.Compression = "nar/"+hash+".nar", "none"
			paths = append(paths, fmt.Sprintf("%s:%d:%s", hash, info.NarSize, base64.StdEncoding.EncodeToString([]byte(info.String()))))
			old, missing = append(old, pair.Old), append(missing, info.StorePath)
		}
		fmt.Fprintln(&plan, i, requests(old), strings.Join(parts, ","), strings.Join(paths, ","), strings.ReplaceAll(pathLines(old), "\n", " "))
	}
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true), zstd.WithWindowSize(1<<20))
	if err != nil {
		return "", nil, err
	}
	packed := encoder.EncodeAll(plan.Bytes(), nil)
	text = program("patch.sh", shell.Vars{
		"toplevel": job.Toplevel, "roots": job.lines(), "missing": strings.Join(missing, "\n"), "config": config,
		"size": int64(len(packed)) + size, "plan_size": len(packed), "piece": piece, "window_log": delta.WindowLog,
	})
	return text, io.MultiReader(bytes.NewReader(packed), io.MultiReader(frames...)), nil
}
