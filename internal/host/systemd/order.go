package systemd

import (
	"path"
	"slices"
)

// InStartOrder sorts units so that each comes after those that it waits for, also by way of the other described units. systemd
// orders only the jobs that it already has, and systemctl 257 queues them one by one, so a database must be named before the
// application that is After= it. Sockets come first, because systemd starts none whose service runs. Otherwise the order stays.
// It needs the property After.
func (all Units) InStartOrder(names []string) []string {
	var sorted []string
	visited := map[string]bool{}
	var visit func(name string)
	visit = func(name string) {
		if visited[name] {
			return
		}
		visited[name] = true
		for _, earlier := range slices.Backward(all[name].List("After")) {
			visit(earlier)
		}
		if slices.Contains(names, name) {
			sorted = append(sorted, name)
		}
	}
	for _, name := range names {
		if path.Ext(name) == ".socket" {
			visit(name)
		}
	}
	for _, name := range names {
		visit(name)
	}
	return sorted
}
