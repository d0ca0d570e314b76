package closure

import (
	"path/filepath"
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"
)

func TestSendingOrder(t *testing.T) {
	path := func(letter string, references ...string) narinfo.NarInfo {
		p := narinfo.NarInfo{StorePath: pathOf(letter, letter)}
		for _, r := range references {
			p.References = append(p.References, filepath.Base(pathOf(r, r)))
		}
		return p
	}
	for _, tt := range []struct {
		name  string
		paths []narinfo.NarInfo
		want  string
	}{
		{"none", nil, ""},
		{"unrelated", []narinfo.NarInfo{path("b"), path("a")}, "ab"},
		{"a chain", []narinfo.NarInfo{path("a", "b"), path("b", "c"), path("c")}, "cba"},
		{"itself and what is there", []narinfo.NarInfo{path("a", "a", "z"), path("b", "a")}, "ab"},
		{"a diamond", []narinfo.NarInfo{path("d", "b", "c"), path("c", "a"), path("b", "a"), path("a")}, "abcd"},
	} {
		got := ""
		for _, p := range sendingOrder(tt.paths) {
			got += p.StorePath[len(p.StorePath)-1:]
		}
		if got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}
