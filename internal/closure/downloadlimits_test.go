package closure

import (
	"slices"
	"testing"
)

func TestDownloadLimits(t *testing.T) {
	large, small := slices.Repeat([]int64{9e6}, 100), slices.Repeat([]int64{9e3}, 100)
	for _, tt := range []struct {
		name  string
		host  capacity
		sizes []int64
		jobs  int64
	}{
		{"Nix's defaults", capacity{FreeMemory: 16e9, Jobs: 16, Connections: 25, Buffer: 64 << 20}, large, 64},
		{"nothing is known", capacity{}, large, 64},
		{"two jobs", capacity{FreeMemory: 16e9, Jobs: 2}, small, 2},
		{"one connection", capacity{FreeMemory: 16e9, Connections: 1}, small, 1},
		{"little memory", capacity{FreeMemory: 256e6, Buffer: 64 << 20}, large, 4},
		{"little memory, small paths", capacity{FreeMemory: 256e6}, small, 32},
		{"no memory", capacity{FreeMemory: 1}, large, 1},
	} {
		if got := tt.host.ForCaches(tt.sizes); got.Jobs != tt.jobs || got.Connections < got.Jobs || got.Buffer > tt.host.Buffer {
			t.Errorf("%s: got %+v", tt.name, got)
		}
	}
}
