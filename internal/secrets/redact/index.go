package redact

import (
	"cmp"
	"slices"
	"strings"
)

// entry is a [piece] in a third of the space, because a large secret has half a million.
type entry struct {
	of                       *form
	from                     int32
	length, anchor, anchored uint8
	word                     bool
}

// #nosec G115 -- a piece is at most longLine bytes long, and no form has 2³¹
func (r *Redactor) add(all ...piece) {
	for _, p := range all {
		r.pieces = append(r.pieces, entry{p.of, int32(p.from), uint8(p.to - p.from), uint8(p.anchor - p.from), uint8(p.anchored), p.word})
	}
}

func (e entry) piece() piece {
	from := int(e.from)
	return piece{e.of, from, from + int(e.length), from + int(e.anchor), int(e.anchored), e.word}
}

// number is that of the anchor, or 0 if that is too short.
func (e entry) number() uint32 {
	if e.anchored < anchorLength {
		return 0
	}
	return anchorAt(e.of.text, int(e.from)+int(e.anchor))
}

const seenBits = 20

// index sorts the pieces, keeps the earliest of those that are alike, and moves those without an anchor to others.
func (r *Redactor) index() {
	all := r.pieces
	slices.SortFunc(all, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.number(), b.number()), strings.Compare(a.piece().text(), b.piece().text()), cmp.Compare(a.from, b.from))
	})
	r.pieces, r.seen = all[:0], make([]uint64, 1<<seenBits/64)
	text, alike := "", map[[2]bool]int{}
	for _, e := range all {
		if e.piece().text() != text {
			text = e.piece().text()
			clear(alike)
		}
		kind := [2]bool{e.of.code, e.word}
		alike[kind]++
		switch hash := hashed(e.number()); {
		case alike[kind] > mostAlike:
		case e.anchored < anchorLength:
			r.others = append(r.others, e)
		default:
			r.pieces = append(r.pieces, e)
			r.seen[hash/64] |= 1 << (hash % 64)
		}
	}
}
