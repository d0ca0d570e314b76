package closure

import (
	"slices"
	"strings"
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"
)

func TestForwardable(t *testing.T) {
	tiny := func(n int) []narinfo.NarInfo { return slices.Repeat(pathsOf(200, "a"), n) }
	for _, tt := range []struct {
		name  string
		paths []narinfo.NarInfo
		want  int
	}{
		{"none", nil, 0},
		{"a few tiny ones", tiny(128), 128},
		{"many tiny ones", tiny(1000), 128},
		{"many large ones", slices.Repeat(pathsOf(1e5, "a"), 1000), 1000},
		{"a large one lets the forwarder catch up", slices.Concat(tiny(100), pathsOf(1e7, "a"), tiny(100)), 201},
		{"but not in advance", slices.Concat(pathsOf(1e9, "a"), tiny(1000)), 128},
	} {
		if got := len(forwardable(tt.paths)); got != tt.want {
			t.Errorf("%s: %d paths, want %d", tt.name, got, tt.want)
		}
	}
}

func TestRequestsForArchivesFitIntoASocket(t *testing.T) {
	const longestName, socketBuffer = 32 + 1 + 211, 208 << 10
	sizes := 0
	for _, batch := range archiveBatches(slices.Repeat(pathsOf(1, strings.Repeat("a", longestName)), 5000)) {
		words := strings.Fields(batch)
		sizes += len(words) - 1
		if len(words[0]) > socketBuffer/2 { // the format is longer than what it prints
			t.Fatalf("requests of %d bytes", len(words[0]))
		}
	}
	if sizes != 5000 {
		t.Errorf("%d archives are read", sizes)
	}
}
