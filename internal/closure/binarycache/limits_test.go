package binarycache

import (
	"slices"
	"testing"
)

func TestLimits(t *testing.T) {
	large, small := slices.Repeat([]int64{9e6}, 100), slices.Repeat([]int64{9e3}, 100)
	for _, tt := range []struct {
		name  string
		host  Capacity
		sizes []int64
		jobs  int64
	}{
		{"Nix's defaults", Capacity{FreeMemory: 16e9, Jobs: 16, Connections: 25, Buffer: 64 << 20}, large, 64},
		{"nothing is known", Capacity{}, large, 64},
		{"two jobs", Capacity{FreeMemory: 16e9, Jobs: 2}, small, 2},
		{"one connection", Capacity{FreeMemory: 16e9, Connections: 1}, small, 1},
		{"little memory", Capacity{FreeMemory: 256e6, Buffer: 64 << 20}, large, 4},
		{"little memory, small paths", Capacity{FreeMemory: 256e6}, small, 32},
		{"no memory", Capacity{FreeMemory: 1}, large, 1},
	} {
		if got := tt.host.ForCaches(tt.sizes); got.Jobs != tt.jobs || got.Connections < got.Jobs || got.Buffer > tt.host.Buffer {
			t.Errorf("%s: got %+v", tt.name, got)
		}
	}
}
