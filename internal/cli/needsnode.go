package cli

import (
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// mostOffered is how many commands an error offers to choose from.
const mostOffered = 4

// withEachNode returns a hint that repeats the command line once for each of the nodes that --target-host may mean.
func withEachNode(ctx context.Context, p Process, nodes []string) string {
	text := "name it:"
	if len(nodes) > mostOffered {
		text = "name it (" + report.Some(nodes) + "):"
		nodes = []string{"NODE"}
	}
	end := slices.Index(append(slices.Clip(p.Args), "--"), "--")
	for _, node := range nodes {
		named := p
		named.Args = slices.Concat(p.Args[:end], []string{"--on", node}, p.Args[end:])
		line := "deploy-ssh … --on " + node
		if t, ok := translate(ctx, named, false); ok {
			line = t.line()
		}
		text += "\n  " + line
	}
	return text
}
