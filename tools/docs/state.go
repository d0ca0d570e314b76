package docs

import "github.com/deploy-ssh/deploy-ssh/internal/host"

// keptOnHosts makes the table of the state on a host.
func keptOnHosts() string {
	var rows [][]string
	for _, kept := range host.KeptOnHosts {
		rows = append(rows, []string{code(kept.Path), plain(kept.Meaning)})
	}
	return table([]string{"path", ""}, rows)
}
