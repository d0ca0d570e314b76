package closure

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// patchMemoryShare says which part of a host's free memory a patch may take, unless the operator has asked for patches.
const patchMemoryShare = 4

// A copy reports so many different failures in their own words, with up to so many characters each. It sends no more patches
// once the host has failed at that many.
const mostFailures, mostReason = 3, 400

// patcher has the patches of one copy. Workers pack ahead, and each stream takes what is ready.
type patcher struct {
	Patches
	unchosen   bool                // the copy may use patches, and has yet to choose them
	of         map[string]*packing // the paths that go as patches, or have
	notes      []string
	rejections int
	workers    sync.WaitGroup
	cancel     context.CancelFunc
}

// packing is a bundle whose patch is there when done is closed.
type packing struct {
	delta.Bundle
	done  chan struct{}
	patch delta.Patch
	err   error
}

// newPatcher returns one that the caller must finish.
func (t *transfer) newPatcher() *patcher {
	return &patcher{unchosen: t.mayPatch(t.host, t.lacked), of: map[string]*packing{}, cancel: func() {}}
}

// beginPatches chooses the bundles and starts the workers, once. Only a lost connection is an error; after any other failure,
// the paths go whole.
func (x *exchange) beginPatches(ctx context.Context) error {
	p := x.patches
	if !p.unchosen {
		return nil
	}
	x.doing.Store(new("choosing between patches and whole paths"))
	defer x.doing.Store(nil)
	defer x.Packer.Hold()() // the workers get the memory of those that were timed
	p.Whole = map[string]int{}
	pairs, err := x.choosePatches(ctx, &p.Patches)
	if remote.IsLost(err) || ctx.Err() != nil {
		return cmp.Or(err, context.Cause(ctx))
	}
	if err != nil {
		p.giveUp(x.lacked, err.Error())
	}
	p.unchosen = false
	todo := make(chan *packing, len(pairs))
	for _, b := range x.bundles(pairs) {
		if why := x.tooLarge(b); why != "" {
			p.goWhole(len(b), why)
			continue
		}
		next := &packing{Bundle: b, done: make(chan struct{})}
		for _, pair := range b {
			p.of[pair.New.StorePath] = next
		}
		todo <- next
	}
	close(todo)
	ctx, p.cancel = context.WithCancel(ctx)
	for range x.Packer.Workers() {
		release := x.Packer.Hold()
		p.workers.Go(func() {
			defer release()
			for next := range todo {
				next.patch, next.err = x.Packer.Patch(ctx, next.Bundle)
				close(next.done)
			}
		})
	}
	return nil
}

// bundles sorts the copy's paths by their [rounds], and bundles the pairs of each round. So no bundle waits for a path from a
// cache that in turn waits for the bundle.
func (x *exchange) bundles(pairs []delta.Pair) (all []delta.Bundle) {
	fetched, pairOf := maps.Clone(x.fetches), map[string]delta.Pair{}
	for _, pair := range pairs {
		delete(fetched, pair.New.StorePath)
		pairOf[pair.New.StorePath] = pair
	}
	round := rounds(x.paths, fetched)
	roundOf := func(p narinfo.NarInfo) int { return round[path.Base(p.StorePath)] }
	slices.SortStableFunc(x.paths, func(a, b narinfo.NarInfo) int { return roundOf(a) - roundOf(b) })
	x.lacked = only(x.paths, pathNames(x.lacked))
	byRound := map[int][]delta.Pair{}
	for _, p := range x.lacked {
		if pair, ok := pairOf[p.StorePath]; ok {
			byRound[roundOf(p)] = append(byRound[roundOf(p)], pair)
		}
	}
	for _, n := range slices.Sorted(maps.Keys(byRound)) {
		all = append(all, delta.Bundles(byRound[n])...)
	}
	return all
}

// tooLarge says why the host can't rebuild a bundle; empty if it can.
func (t *transfer) tooLarge(b delta.Bundle) string {
	room, memory := int64(math.MaxInt64), t.host.capacity.Free()
	if t.host.storeFree >= 0 {
		room = t.host.storeFree - narBytes(t.lacked)
	}
	if t.Delta != nodemap.DeltaAlways {
		memory /= patchMemoryShare
	}
	switch fresh, old := b.Sizes(); {
	case fresh+2*old > room: // a window of the old archives is a file of its own
		return noRoom
	case b.Memory() > memory:
		return noMemory
	}
	return ""
}

// unfinished returns the bundles that can't be sent yet. That includes failed ones until [patcher.dropFailed] has seen them.
func (p *patcher) unfinished() map[*packing]bool {
	bundles := map[*packing]bool{}
	for _, b := range p.of {
		if !isClosed(b.done) || len(b.patch.Frames) == 0 {
			bundles[b] = true
		}
	}
	return bundles
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// among returns the bundles of those of the paths that go as patches.
func (p *patcher) among(paths []narinfo.NarInfo) map[string]*packing {
	bundles := map[string]*packing{}
	for _, info := range paths {
		if b := p.of[info.StorePath]; b != nil {
			bundles[info.StorePath] = b
		}
	}
	return bundles
}

// dropFailed leaves the paths to go whole for which the workers have made no patch.
func (p *patcher) dropFailed() {
	for path, b := range p.of {
		switch {
		case !isClosed(b.done) || len(b.patch.Frames) > 0:
			continue
		case b.err != nil:
			p.failed(1, b.err.Error())
		default:
			p.goWhole(1, savesLittle)
		}
		delete(p.of, path)
	}
}

// rejected leaves the rest of a bundle to go whole, because the host has failed at one of its paths.
func (p *patcher) rejected(path string, lacked []narinfo.NarInfo, failure error) {
	p.rejections++
	bundle := p.of[path]
	if p.rejections < mostFailures {
		lacked = slices.DeleteFunc(slices.Clone(lacked), func(info narinfo.NarInfo) bool { return p.of[info.StorePath] != bundle })
	}
	p.giveUp(lacked, "the host could not apply a patch: "+failure.Error())
}

// giveUp leaves some paths to go whole.
func (p *patcher) giveUp(lacked []narinfo.NarInfo, why string) {
	if p.unchosen {
		p.unchosen, p.Whole = false, map[string]int{}
		p.failed(len(lacked), why)
	}
	for path := range p.among(lacked) {
		delete(p.of, path)
		p.failed(1, why)
	}
}

// failed counts paths that go whole because something went wrong.
func (p *patcher) failed(paths int, why string) {
	switch why = fmt.Sprintf("%.*s", mostReason, strings.ReplaceAll(why, "\n", "; ")); {
	case p.Whole[why] > 0:
	case len(p.notes) < mostFailures:
		p.notes = append(p.notes, message.SentInFull+": "+why)
	default:
		why = "further failures"
	}
	p.goWhole(paths, why)
}

// finish ends the workers, and adds the patches that have arrived to the result of the copy.
func (p *patcher) finish(t *transfer) {
	p.cancel()
	p.workers.Wait()
	if p.Whole == nil {
		return
	}
	lacked, arrived := p.among(t.lacked), map[*packing]delta.Bundle{}
	for path, b := range p.of {
		if lacked[path] == nil && len(b.patch.Frames) > 0 {
			arrived[b] = append(arrived[b], b.Bundle[b.index(path)])
		}
	}
	for b, pairs := range arrived {
		size, _ := pairs.Sizes()
		total, _ := b.Sizes()
		p.Paths += len(pairs)
		p.NarBytes += size
		p.Bytes += b.patch.Size
		p.WholeBytes += int64(float64(b.patch.Whole) * (float64(size) / float64(total)))
	}
	sent := &t.sent
	sent.Patches = &p.Patches
	if p.Paths > 0 {
		note := fmt.Sprintf("sent %s as patches instead of %s", bytesize.Text(p.Bytes), bytesize.Text(p.WholeBytes))
		if sent.FromHere > p.Paths {
			note += fmt.Sprintf(", and %s for whole paths", bytesize.Text(max(0, t.wire.Load()-p.Bytes)))
		}
		sent.Notes = append(sent.Notes, note)
	}
	sent.Notes = slices.Concat(sent.Notes, p.lostBases(), p.notes)
}

func (b *packing) index(path string) int {
	return slices.IndexFunc(b.Bundle, func(pair delta.Pair) bool { return pair.New.StorePath == path })
}

// offset is where the archive of a path begins among the bundle's new ones.
func (b *packing) offset(path string) int64 {
	before, _ := b.Bundle[:b.index(path)].Sizes()
	return before
}

// writePatch has the host rebuild the bundle's new archives.
func (b *packing) writePatch(w requestWriter) error {
	old := lists.Map(b.Bundle, func(pair delta.Pair) narinfo.NarInfo { return pair.Old })
	w.instruct("bundle")
	for _, batch := range archiveBatches(old) {
		w.instruct("bases", batch)
	}
	for _, f := range b.patch.Frames {
		frame := f.Open()
		w.instruct("patch", f.Old.At, f.Old.Size, frame.Size())
		if _, err := io.Copy(struct{ io.Writer }{w.out}, frame); err != nil { // zstd's ReadFrom would end the stream's block
			return err
		}
	}
	return nil
}
