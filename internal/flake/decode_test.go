package flake

import (
	"fmt"
	"strings"
	"testing"
)

func answerOf(n int) []byte {
	var nodes []string
	for i := range n {
		nodes = append(nodes, fmt.Sprintf(`{"name":"web-%d","host":"10.0.0.%d","tags":["eu","web"],"elevate":null,"expect":{"hostName":"web-%d"},"ignoreUnits":["backup-*"],"ssh":{"user":"deploy","hostKey":"%s","options":["Port=2222","ProxyJump=gw"]}}`, i, i%250, i, hostKey))
	}
	return []byte(`{` + head + `,"nodes":[` + strings.Join(nodes, ",") + `]}`)
}

// The time that an answer of 1,000 nodes takes, without Nix.
func BenchmarkDecode(b *testing.B) {
	answer := answerOf(1000)
	for b.Loop() {
		if _, err := decode(".#nodes", answer); err != nil {
			b.Fatal(err)
		}
	}
}
