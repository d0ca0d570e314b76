package danger

import (
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file has the dangers to data that stand if a search can't finish, because no answer is no consent.

// Shown returns the dangers to the data of services that the two systems show by themselves. Only the host can clear them.
func (c *Change) Shown() []Danger {
	if !c.concernsData() {
		return nil
	}
	unasked := *c
	unasked.Host = Host{Paths: map[string]string{}, Datasets: map[string]string{}, Mounted: slices.Collect(maps.Keys(c.Old.Mounts))}
	for _, file := range unasked.Questions().Paths {
		unasked.Host.Paths[file] = noAnswer
	}
	for _, mounts := range []system.Mounts{c.Old.Mounts, c.New.Mounts} {
		for _, m := range mounts {
			if m.Kind == "zfs" {
				unasked.Host.Datasets[m.Device] = noAnswer
			}
		}
	}
	dangers, _ := unasked.apply(lists.Filter(rules, func(r rule) bool { return r.kind == Data }))
	return lists.Filter(dangers, func(d Danger) bool { return d.StopsRollback })
}

// Remembered returns the dangers among the downgrades that a host has recorded for a system. They decide if the systems can't be read.
func Remembered(downgrades []string, isRollback bool) (all []Danger) {
	c := Change{Rollback: isRollback}
	for _, text := range downgrades {
		if u, ok := upgrade.Parse(text); ok && IsMajorDowngrade(u) {
			all = append(all, c.danger("downgrade", Data, opensNewer(u.Service+".service", u)))
		}
	}
	return all
}
