package closure

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nix-community/go-nix/pkg/narinfo"
)

// A `nix-daemon --stdio` that only forwards reads no answers while it waits to write requests, and the daemon behind it reads no
// requests while it waits to write an answer. So one of the two must always fit into their socket, which holds 208 KiB on Linux.
const (
	// mostArchiveRequests take at most 70 kB.
	mostArchiveRequests = 256
	// mostUnreadAnswers is well below the 220 writes that fill the socket, however short they are.
	mostUnreadAnswers = 128
	// bytesPerAnswer is how much the forwarder passes on, at most, for each answer that it reads. It takes turns between two
	// pipes, and a pipe's slot holds one answer, or one page of requests.
	bytesPerAnswer = 64 << 10
)

// archiveBatches returns the arguments of each call of print_archives in archives.sh, as a line.
func archiveBatches(paths []narinfo.NarInfo) (lines []string) {
	for batch := range slices.Chunk(paths, mostArchiveRequests) {
		requests, sizes := greeting(), []string(nil)
		for _, p := range batch {
			requests = append(requests, encode(narFromPath, p.StorePath)...)
			sizes = append(sizes, fmt.Sprint(p.NarSize))
		}
		lines = append(lines, printfFormat(requests)+" "+strings.Join(sizes, " "))
	}
	return lines
}

// forwardable returns as many of the first paths as one stream can bring through a forwarder. The answers for small paths pile up.
func forwardable(paths []narinfo.NarInfo) []narinfo.NarInfo {
	var unread int64
	for i, p := range paths {
		unread = max(0, unread-narSize(p)/bytesPerAnswer) + 1
		if unread > mostUnreadAnswers {
			return paths[:i]
		}
	}
	return paths
}
