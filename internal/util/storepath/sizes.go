package storepath

import (
	"fmt"
	"strconv"
)

// LargestClosure is more bytes than any store holds. As a limit, it keeps sums of sizes far from an overflow.
const LargestClosure = 1 << 50

// Sizes has the unpacked sizes of store paths, in bytes.
type Sizes map[string]int64

// ParseSizes pairs paths with the lines that `nix-store --query --size` has printed for them.
func ParseSizes(paths, lines []string) (Sizes, error) {
	if len(lines) != len(paths) {
		return nil, fmt.Errorf("%d sizes of %d paths", len(lines), len(paths))
	}
	sizes, room := Sizes{}, int64(LargestClosure)
	for i, path := range paths {
		size, err := strconv.ParseInt(lines[i], 10, 64)
		if err != nil || size < 0 {
			return nil, fmt.Errorf("path %q: %q is not a size", path, lines[i])
		}
		if size > room {
			return nil, fmt.Errorf("path %q: with its %d bytes, the closure has more than 1 PiB", path, size)
		}
		sizes[path] = size
		room -= size
	}
	return sizes, nil
}

// Sum adds up the sizes of some of the paths.
func (s Sizes) Sum(paths []string) (bytes int64) {
	for _, path := range paths {
		bytes += s[path]
	}
	return bytes
}
