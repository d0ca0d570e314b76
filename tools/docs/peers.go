package docs

import "github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"

// parts makes the generated parts of files that people write, by name.
var parts = map[string]func() string{"other tools": otherTools, "kept on hosts": keptOnHosts}

// otherTools lists the environment variables of package peers. Flags, verbs and fields need no table, because their errors say the same.
func otherTools() string {
	var rows [][]string
	for _, r := range peers.Table() {
		if r.Kind == peers.Variable {
			rows = append(rows, []string{code(r.Full()), r.Names(), code(r.Ours), plain(r.Note)})
		}
	}
	return table([]string{"variable", "used by", "use instead", "note"}, mergeRows(rows))
}
