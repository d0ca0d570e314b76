package closure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/nix-community/go-nix/pkg/narinfo/signature"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

// This file decides which paths travel as patches; patch.go sends them.

const (
	// worthPatching is from how many missing bytes on [nodemap.DeltaAuto] thinks of patches.
	worthPatching = 16 << 20
	// A worker packs at most about bestPackRate bytes of archives in a second. Whole archives shrink by wholeGain on the way, and
	// patches by patchGain. So above 45 Mbit/s for each worker, we need not measure the packing to know that it doesn't pay.
	bestPackRate         = 18e6
	wholeGain, patchGain = 3.2, 20
	// usualGain is that of packages with programs. With the best one, whole paths would win on links where they take half as long again.
	usualGain = 2.6
	// slowLink is in bytes a second. Below it patches go however fast they are packed: such bytes often cost money, too.
	slowLink = 10e6 / 8
	// basesTimeout bounds the deployer's download of bases.
	basesTimeout = 10 * time.Minute
)

// Patches says what a copy has sent as patches, and why not more.
type Patches struct {
	// Paths is how many arrived as patches, and NarBytes their unpacked size. The patches had Bytes, instead of the
	// WholeBytes that the paths have when they are compressed alone.
	Paths                       int
	NarBytes, Bytes, WholeBytes int64
	// LinkRate is how many bytes a second reached the host; 0 if that was not measured.
	LinkRate int64
	// Whole counts the other missing paths by reason.
	Whole map[string]int
}

// Reasons for which paths go whole.
const (
	noBase      = "the host has no older path of that name"
	notHeld     = "this machine lacks the old path, or has it with a different hash"
	compressed  = "the content is compressed"
	savesLittle = "a patch saves too little"
	fastLink    = "the link is fast"
	fastCaches  = "the host's own caches are faster"
	noMemory    = "the host has too little free memory to rebuild it"
	noRoom      = "the host has no room to rebuild it"
)

func (p *Patches) goWhole(paths int, why string) {
	if paths > 0 {
		p.Whole[why] += paths
	}
}

// lostBases is a note if the deployer lacks bases, which the operator can change.
func (p *Patches) lostBases() []string {
	if p.Whole[notHeld] == 0 {
		return nil
	}
	return []string{fmt.Sprintf("no patch for %d of the paths, because this machine lacks the host's old ones; --keep-result keeps them from the garbage collector", p.Whole[notHeld])}
}

// without returns the pairs that don't go whole for this reason.
func (p *Patches) without(pairs []delta.Pair, why string, whole func(delta.Pair) bool) []delta.Pair {
	before := len(pairs)
	pairs = slices.DeleteFunc(pairs, whole)
	p.goWhole(before-len(pairs), why)
	return pairs
}

// thinksOfPatches reports whether a copy of these paths may use patches.
func (e Engine) thinksOfPatches(missing []narinfo.NarInfo) bool {
	return e.Packer != nil && (e.Delta == nodemap.DeltaAlways || e.Delta == nodemap.DeltaAuto && narBytes(missing) >= worthPatching)
}

// mayPatch is thinksOfPatches for a host that has answered.
func (e Engine) mayPatch(host preflight, missing []narinfo.NarInfo) bool {
	return e.thinksOfPatches(missing) && host.untrusted == "" && !host.noNix && !host.notLinux
}

// fastEnough is the speed of a link, in bytes a second, from which packing takes longer than sending whole paths.
func (e Engine) fastEnough() float64 { return bestPackRate * float64(e.Packer.Workers()) / wholeGain }

// fasterWhole returns whether a pair arrives sooner without a patch. The rates of the link and of a worker are in bytes a second.
func fasterWhole(missing int64, link, pack float64, workers int) func(delta.Pair) bool {
	whole := link * usualGain
	return func(p delta.Pair) bool {
		// One path has one worker.
		return pack*float64(workers) < whole || float64(p.New.NarSize)/pack > float64(missing)/whole
	}
}

// choosePatches returns the pairs to send as patches. It counts in p why other paths go whole.
func (t *transfer) choosePatches(ctx context.Context, p *Patches) ([]delta.Pair, error) {
	rate := 0.0
	if t.Delta == nodemap.DeltaAuto {
		var err error
		if rate, err = t.link.rate(ctx); err != nil {
			return nil, err
		}
		if p.LinkRate = int64(rate); t.link.fast(rate) {
			p.goWhole(len(t.lacked), fastLink)
			return nil, nil
		}
	}
	all, err := candidates(ctx, t.h, t.host, t.paths, t.lacked, p)
	if err != nil {
		return nil, err
	}
	if rate > 0 {
		all = p.without(all, fastLink, fasterWhole(narBytes(t.lacked), rate, bestPackRate, t.Packer.Workers()))
		if all, err = t.leaveToCaches(ctx, t.h, t.host.caches, all, rate, p); err != nil {
			return nil, err
		}
	}
	held, others, err := t.held(ctx, all)
	// A cache has the base only of a path that came from one.
	if others = slices.DeleteFunc(others, func(p delta.Pair) bool { return len(p.New.Signatures) == 0 }); len(others) > 0 {
		size, _ := delta.Bundle(others).Sizes()
		limit := basesTimeout
		if rate > 0 { // half of what the whole paths would take
			limit = time.Duration(min(float64(size)/wholeGain/rate/2+2, limit.Seconds()) * float64(time.Second))
		}
		t.job.Progress(fmt.Sprintf("fetching %d old paths to this machine, as bases of patches", len(others)))
		t.fetchBases(ctx, others, limit)
		held, _, err = t.held(ctx, all)
	}
	if err != nil {
		return nil, err
	}
	p.goWhole(len(all)-len(held), notHeld)
	if len(held) > 0 && rate > slowLink {
		pack, err := t.Packer.Rate(ctx, delta.Bundles(held))
		if err != nil {
			return nil, err
		}
		held = p.without(held, fastLink, fasterWhole(narBytes(t.lacked), rate, pack, t.Packer.Workers()))
	}
	if len(held) > 0 && rate > 0 {
		t.job.Progress(fmt.Sprintf("the link carries %s/s, so %d of %d paths go as patches", bytesize.Text(p.LinkRate), len(held), len(t.lacked)))
	}
	return held, nil
}

// mostKeys is for how many signing keys a host times a download.
const mostKeys = 3

// leaveToCaches drops the pairs that the host's own caches deliver faster than we can patch them: the slow link may be the
// deployer's own, and the host in a data centre. The largest path with a signature by some key stands for all that have one.
func (e Engine) leaveToCaches(ctx context.Context, h Surveyor, caches []string, all []delta.Pair, rate float64, p *Patches) ([]delta.Pair, error) {
	open := slices.DeleteFunc(slices.Clone(all), func(p delta.Pair) bool { return len(p.New.Signatures) == 0 })
	for tried := 0; tried < mostKeys && len(open) > 0 && len(caches) > 0; tried++ {
		largest := slices.MaxFunc(open, func(a, b delta.Pair) int { return cmp.Compare(a.New.NarSize, b.New.NarSize) }).New
		alike := func(p delta.Pair) bool {
			return slices.ContainsFunc(p.New.Signatures, func(s signature.Signature) bool { return s.Name == largest.Signatures[0].Name })
		}
		own, err := measureDownload(ctx, h, caches, largest.StorePath)
		if err != nil {
			return nil, err
		}
		// That was the first second of one download, and Nix makes many at once.
		if 2*own >= min(e.fastEnough()*wholeGain, rate*patchGain) {
			all = p.without(all, fastCaches, alike)
		}
		open = slices.DeleteFunc(open, alike)
	}
	return all, nil
}

// candidates are the pairs that patches could serve, if the deployer has their bases.
func candidates(ctx context.Context, h Surveyor, host preflight, paths, missing []narinfo.NarInfo, p *Patches) ([]delta.Pair, error) {
	all, err := pairs(ctx, h, paths, missing)
	if err != nil {
		return nil, err
	}
	p.goWhole(len(missing)-len(all), noBase)
	switch all = p.without(all, compressed, delta.Pair.Compressed); {
	case len(all) == 0:
	case !host.zstd:
		return nil, errors.New("the host has no zstd")
	case host.noScratch:
		return nil, errors.New("only root can rebuild paths in /nix/var; pass --sudo or set elevate for the node")
	}
	return all, nil
}

// estimatePatches says what patches would save; nil if a copy would not think of them. It fetches no base.
func (e Engine) estimatePatches(ctx context.Context, h Surveyor, host preflight, paths []narinfo.NarInfo) (*Patches, error) {
	missing := host.lacks(paths)
	if !e.mayPatch(host, missing) || tiny(missing) {
		return nil, nil
	}
	p := &Patches{Whole: map[string]int{}}
	all, err := candidates(ctx, h, host, paths, missing, p)
	if err != nil {
		return nil, err
	}
	all, others, err := e.held(ctx, all)
	if err != nil {
		return nil, err
	}
	p.goWhole(len(others), notHeld)
	p.Paths = len(all)
	p.NarBytes, _ = delta.Bundle(all).Sizes()
	p.Bytes, p.WholeBytes, err = e.Packer.Estimate(ctx, delta.Bundles(all))
	return p, err
}
