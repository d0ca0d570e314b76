package delta

import (
	"crypto/sha256"
	"fmt"
)

const (
	// partSize is how many bytes of new archives are packed at once, against windowSize bytes of the old ones. The
	// encoder's tables don't find matches in much more.
	partSize, windowSize = 32 << 20, 64 << 20
	// WindowLog is the number for zstd's --long: a match reaches back over a window and a part.
	WindowLog = 27
	// Paths below small bytes share a bundle of up to together bytes, because each bundle costs both sides some 30 ms.
	small, together = 2 << 20, 16 << 20
)

// Bundle is pairs that have one patch: from their old archives, one after the other, to the new ones.
type Bundle []Pair

// Bundles puts small pairs together that follow each other. It keeps the order.
func Bundles(pairs []Pair) []Bundle {
	var all []Bundle
	room := int64(0) // in the last bundle
	for _, p := range pairs {
		switch n := max(size(p.New), size(p.Old)); {
		case n >= small:
			all, room = append(all, Bundle{p}), 0
		case n < room:
			all[len(all)-1], room = append(all[len(all)-1], p), room-n
		default:
			all, room = append(all, Bundle{p}), together-n
		}
	}
	return all
}

// Sizes are those of the new and of the old archives.
func (b Bundle) Sizes() (fresh, old int64) {
	for _, p := range b {
		fresh, old = fresh+size(p.New), old+size(p.Old)
	}
	return fresh, old
}

// key is the same for bundles with the same patch.
func (b Bundle) key() [sha256.Size]byte {
	hash := sha256.New()
	for _, p := range b {
		_, _ = fmt.Fprintln(hash, p.New.StorePath, p.Old.StorePath)
	}
	return [sha256.Size]byte(hash.Sum(nil))
}

// Range is bytes of archives.
type Range struct{ At, Size int64 }

// Part is a range of the new archives, and the range of the old ones that it is packed against.
type Part struct{ New, Old Range }

// parts cover the new archives, each with up to so many bytes against so many old ones.
func (b Bundle) parts(bytes, window int64) []Part {
	fresh, _ := b.Sizes()
	var parts []Part
	for at := int64(0); at < fresh; at += bytes {
		parts = append(parts, b.part(at, bytes, window))
	}
	return parts
}

// part has up to so many bytes from at on. Its window lies around the same share of the old archives, so the windows of
// later parts never begin earlier.
func (b Bundle) part(at, bytes, window int64) Part {
	fresh, old := b.Sizes()
	bytes, window = min(bytes, fresh-at), min(window, old)
	middle := int64(float64(at+bytes/2) / float64(fresh) * float64(old))
	return Part{Range{at, bytes}, Range{min(max(middle-window/2, 0), old-window), window}}
}

// Memory is about how much of it a host's zstd needs to apply the bundle's patch: a window, and a part twice.
func (b Bundle) Memory() int64 {
	fresh, old := b.Sizes()
	return min(old, windowSize) + 2*min(fresh, partSize)
}
