package closure

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
)

var (
	someHash = "sha256:" + strings.Repeat("0", 52)
	twoBases = strings.Join([]string{nartest.Small, nartest.Small + "2", someHash, someHash, "112", "7\n"}, "\n")
)

func TestParseBases(t *testing.T) {
	all, err := parseBases(twoBases)
	if err != nil || len(all) != 2 || all[1].StorePath != nartest.Small+"2" || all[1].NarSize != 7 || all[1].NarHash.String() != someHash {
		t.Errorf("read %+v, %v", all, err)
	}
	if all, err := parseBases(""); err != nil || len(all) > 0 {
		t.Errorf("of a host without a system: %+v, %v", all, err)
	}
	for _, bad := range [][2]string{
		{"\n7", ""}, {"\n7", "\n-7"}, {someHash, "sha256:0"}, {someHash, "md5:" + strings.Repeat("0", 32)},
		{nartest.Small, "/etc/shadow"}, {nartest.Small, "--option"}, {nartest.Small, nartest.Small + "/../x"}, {nartest.Small, nartest.Small + ".drv!out"},
	} {
		if _, err := parseBases(strings.Replace(twoBases, bad[0], bad[1], 1)); err == nil {
			t.Errorf("no error with %q for %q", bad[1], bad[0])
		}
	}
}

func FuzzParseBases(f *testing.F) {
	f.Add(twoBases)
	f.Fuzz(func(t *testing.T, answer string) {
		all, _ := parseBases(answer)
		for _, p := range all {
			if validPath(p.StorePath) != nil || len(p.NarHash.Digest()) != 32 {
				t.Errorf("read %+v", p)
			}
		}
	})
}

// A failure costs one bundle, until there have been too many. Only what has arrived as a patch counts as one.
func TestRejectedPatches(t *testing.T) {
	for rejections, wantPatched := range []int{10, 9, 7, 1} {
		c := &transfer{lacked: pathsOf(50, strings.Fields("a b c d e f g h i j")...)}
		p := c.newPatcher()
		p.Whole = map[string]int{}
		for two := range slices.Chunk(c.lacked, 2) {
			b := &packing{Bundle: delta.Bundle{{New: two[0]}, {New: two[1]}}, patch: delta.Patch{Frames: []delta.Frame{{}}, Whole: 20}}
			p.of[two[0].StorePath] = b
			p.of[two[1].StorePath] = b
		}
		for i := range rejections { // the first path has arrived
			p.rejected(c.lacked[2*i+1].StorePath, c.lacked[1:], &refusal{"no"})
		}
		c.lacked = nil
		p.finish(c)
		whole := p.Whole["the host could not apply a patch: no"]
		if n := int64(wantPatched); p.Paths != wantPatched || p.NarBytes != 50*n || p.WholeBytes != 10*n || whole != 10-wantPatched {
			t.Errorf("after %d rejections: counted %+v", rejections, p.Patches)
		}
	}
}
