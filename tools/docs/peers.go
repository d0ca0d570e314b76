package docs

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
)

// parts makes the generated parts of files that people write, by name.
var parts = map[string]func() string{"other tools": otherTools, "kept on hosts": keptOnHosts}

// read reports whether a row is a field that only tools have whose maps deploy-ssh reads.
func read(r peers.Row) bool {
	return r.Kind == peers.Field && !slices.ContainsFunc(r.Tools, func(t peers.Tool) bool { return t != peers.Colmena && t != peers.DeployRS })
}

// otherTools makes the tables of package peers. Flags and verbs need none, because their errors say the same.
func otherTools() string {
	var b strings.Builder
	for _, group := range []struct {
		kind  peers.Kind
		title string
	}{
		{peers.Field, "Fields"}, {peers.SecretField, "Fields of secrets"}, {peers.Variable, "Environment variables"},
	} {
		var rows [][]string
		for _, r := range peers.Table() {
			if r.Kind == group.kind && !read(r) {
				rows = append(rows, []string{code(r.Full()), r.Names(), code(r.Ours), plain(r.Note)})
			}
		}
		b.WriteString("\n### " + group.title + "\n\n" + table([]string{"theirs", "of", "ours", ""}, mergeRows(rows)))
	}
	return b.String()
}
