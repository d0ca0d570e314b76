package docs

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/peers"
)

// parts makes the generated parts of files that people write, by name.
var parts = map[string]func() string{"other tools": otherTools}

// theirs is a name as the users of the other tool write it.
func theirs(r peers.Row) string {
	if r.Kind == peers.Flag {
		return "--" + r.Theirs
	}
	return r.Full()
}

// otherTools makes the tables of package peers.
func otherTools() string {
	var b strings.Builder
	for _, group := range []struct {
		kind  peers.Kind
		title string
	}{
		{peers.Field, "Fields"}, {peers.SecretField, "Fields of secrets"}, {peers.Flag, "Flags"}, {peers.Verb, "Verbs"}, {peers.Variable, "Environment variables"},
	} {
		var rows [][]string
		for _, r := range peers.Table() {
			if r.Kind == group.kind {
				rows = append(rows, []string{code(theirs(r)), r.Names(), code(r.Ours), plain(r.Note)})
			}
		}
		b.WriteString("\n### " + group.title + "\n\n" + table([]string{"theirs", "of", "ours", ""}, rows))
	}
	return b.String()
}
