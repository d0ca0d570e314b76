package binarycache

import (
	"fmt"
	"strings"
	"time"
)

// Settings are the settings of Nix, as in NIX_CONFIG, for one command that fetches a closure
// from these substituters and also trusts these keys. roundTrip is how long the substituter
// that needs longest takes to answer.
func Settings(substituters, keys []string, roundTrip time.Duration) string {
	return strings.Join([]string{
		"substituters = " + strings.ReplaceAll(strings.Join(substituters, " "), "'", "%27"),
		"extra-trusted-public-keys = " + strings.Join(keys, " "),
		"substitute = true",
		// When a cache fails in the middle of a path, Nix asks the next cache for it.
		"fallback = true",
		"keep-going = true",
		"builders =",
		// Fetching a small path takes little but round trips.
		"max-jobs = 64",
		"max-substitution-jobs = 64",
		fmt.Sprint("http-connections = ", connections(roundTrip)),
		"connect-timeout = 5",
		// The caller repeats a failed copy as a whole.
		"download-attempts = 2",
	}, "\n")
}

// maxConnections is how many connections Nix may open.
const maxConnections = 256

// connections is how many connections Nix may open for a round trip of this length. Each of
// its hundreds of questions takes a round trip, so slow links need more questions at once.
// Each open connection costs both ssh processes CPU time, so fast links get fewer.
func connections(roundTrip time.Duration) int {
	return min(max(int(roundTrip/time.Millisecond)*3/2, 32), maxConnections)
}
