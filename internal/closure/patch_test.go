package closure

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"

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

// What the host says decides which paths count as patched, however much else it says.
func TestFates(t *testing.T) {
	const a, b = "/nix/store/a", "/nix/store/b"
	from := func(path, cache string) string { return fmt.Sprintf("copying path '%s' from '%s'...\n", path, cache) }
	const rebuilt, tunnel, failed = patchCache + "1.x/cache", "http://127.0.0.1:1/", "the host could not apply a patch: "
	for _, tt := range []struct {
		name     string
		commands []string // all but the last have lost their connection
		ok       bool
		patched  int
		whole    map[string]int
	}{
		{"all well", []string{from(a, rebuilt) + from("/nix/store/c", tunnel) + from(b, rebuilt)}, true, 2, nil},
		{"refused", []string{from(a, rebuilt) + from(b, rebuilt) + from(b, tunnel)}, true, 1, map[string]int{notTaken: 1}},
		{"not rebuilt", []string{"unpatched 0 why\n" + from(a, tunnel) + strings.Repeat("warning\n", keptWords)}, true, 0, map[string]int{failed + "why": 2}},
		{"no reason", []string{"unpatched 0 \n"}, true, 0, map[string]int{failed + "it gives no reason": 2}},
		{"Nix fails at one", []string{from(a, rebuilt) + from(b, rebuilt) + "arrived " + a + "\n"}, false, 1, map[string]int{"no": 1}},
		{"refused before a cut", []string{from(b, tunnel), ""}, true, 1, map[string]int{notTaken: 1}},
		{"better after a cut", []string{"unpatched 0 why\n", from(a, rebuilt) + from(b, rebuilt)}, true, 2, nil},
		{"nonsense", []string{"unpatched 1 x\nunpatched 99999999999999999999 x\narrived /etc\n"}, false, 0, map[string]int{"no": 2}},
	} {
		p := &patcher{Patches: Patches{Whole: map[string]int{}}}
		bundle := &packing{Bundle: delta.Bundle{{New: narinfo.NarInfo{StorePath: a, NarSize: 50}}, {New: narinfo.NarInfo{StorePath: b, NarSize: 50}}}, patch: delta.Patch{Whole: 20}}
		output := &nixOutput{arrivals: &arrivals{}, watch: p.fates.read}
		for _, said := range tt.commands {
			p.fates.expect([]*packing{bundle})
			output.begin()
			_, _ = output.Write([]byte(said))
			output.end()
		}
		p.count(bundle, map[bool]error{false: &refusal{"no"}}[tt.ok])
		if n := int64(tt.patched); p.Paths != tt.patched || p.NarBytes != 50*n || p.WholeBytes != 10*n || !maps.Equal(p.Whole, tt.whole) {
			t.Errorf("%s: counted %+v", tt.name, p.Patches)
		}
	}
}
