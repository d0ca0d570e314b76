package closure

import (
	"slices"
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
)

func TestPatchesGoWhereTheyAreFaster(t *testing.T) {
	many, lopsided := []uint64{40, 40, 40, 40, 40, 40}, []uint64{200, 20, 20}
	for _, tt := range []struct {
		name       string
		mb         []uint64
		mbit, pack float64 // of the link, and MB a second of a worker
		want       []uint64
	}{
		{"a slow link", many, 30, 8, many},
		{"the same link and slow processors", many, 30, 5.5, many},
		{"a link that beats these processors", many, 50, 8, nil},
		{"the same link and faster processors", many, 50, 12, many},
		{"one path would keep one worker for longer than all take whole", lopsided, 30, 8, lopsided[1:]},
	} {
		var pairs []delta.Pair
		missing := int64(0)
		for _, mb := range tt.mb {
			pairs, missing = append(pairs, delta.Pair{New: narinfo.NarInfo{NarSize: mb * 1e6}}), missing+int64(mb*1e6)
		}
		p := &Patches{Whole: map[string]int{}}
		var got []uint64
		for _, pair := range p.without(pairs, fastLink, fasterWhole(missing, tt.mbit*1e6/8, tt.pack*1e6, 2)) {
			got = append(got, pair.New.NarSize/1e6)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: patches for the paths of %v MB, want %v", tt.name, got, tt.want)
		}
	}
}
