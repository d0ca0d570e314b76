package danger

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file has the rules for PostgreSQL, which starts a new cluster in any folder that has none.

// Every initialised data directory has postgresMarker. A server writes postgresControl when it starts or stops, and at each checkpoint.
const postgresMarker, postgresControl = "/PG_VERSION", "/global/pg_control"

// clusters are the moves of PostgreSQL's data folder. A server that the old system lacks moves from the newest cluster that the
// host has beside its folder.
func (c *Change) clusters() []system.Move {
	all := lists.Filter(c.moves(), func(m system.Move) bool { return m.IsCluster })
	for _, s := range c.newServers() {
		if from := c.newestClusterBeside(s.Cluster()); from != "" {
			all = append(all, system.Move{Service: s, From: from, To: s.Cluster(), Certain: true, IsCluster: true})
		}
	}
	return all
}

// newServers returns the services that run PostgreSQL in a folder to which no other cluster moves, and that no old service has.
func (c *Change) newServers() (all []*system.Service) {
	for _, name := range slices.Sorted(maps.Keys(c.New.Services)) {
		s := c.New.Services[name]
		folder := s.Cluster()
		if folder == "" || c.Old.runsCluster(folder) {
			continue
		}
		isMoved := slices.ContainsFunc(c.moves(), func(m system.Move) bool { return isWithin(folder, m.To) && m.Certain })
		isListed := slices.ContainsFunc(all, func(other *system.Service) bool { return other.Cluster() == folder })
		if !isMoved && !isListed {
			all = append(all, s)
		}
	}
	return all
}

func (s System) runsCluster(folder string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.Services)), func(service *system.Service) bool { return service.Cluster() == folder })
}

// clusterParents are the folders in which the host must look for clusters.
func (c *Change) clusterParents() []string {
	return lists.Map(c.newServers(), func(s *system.Service) string { return c.preview(path.Dir(s.Cluster())) })
}

// newestClusterBeside leaves out those that another service uses, such as a container.
func (c *Change) newestClusterBeside(folder string) string {
	others := slices.DeleteFunc(slices.Clone(c.Host.Clusters[c.preview(path.Dir(folder))]), func(other string) bool {
		return other == c.preview(folder) || len(c.New.Users(other, system.Certain)) > 0
	})
	if len(others) == 0 {
		return ""
	}
	return slices.MaxFunc(others, func(a, b string) int {
		return c.Host.Modified[a+postgresControl].Compare(c.Host.Modified[b+postgresControl])
	})
}

// clusterFiles are those whose existence and age the rule needs.
func (c *Change) clusterFiles() (all []string) {
	folders := slices.Concat(slices.Collect(maps.Values(c.Host.Clusters))...)
	for _, m := range c.clusters() {
		folders = append(folders, m.From, c.preview(m.To))
	}
	for _, folder := range lists.Filter(folders, isMounted) {
		all = append(all, folder+postgresMarker, folder+postgresControl)
	}
	return all
}

// subjectOf a return to an older cluster names both. Otherwise its acceptance would let the next upgrade start with an empty database.
func subjectOf(m system.Move) string {
	if m.IsCluster && path.Dir(m.To) == path.Dir(m.From) && m.To < m.From {
		return m.From + "-to-" + path.Base(m.To)
	}
	return m.From
}

func emptiesPostgreSQL(c *Change) (all []finding) {
	for _, m := range c.clusters() {
		if c.Host.Paths[m.From+postgresMarker] == "" {
			continue
		}
		switch name, state := serverName(m.Service), c.clusterState(m); state {
		case complete:
			all = append(all, c.sampled(m.From, m.To)...)
		case empty:
			all = append(all, c.losesCluster(m, fmt.Sprintf("%s would start with an empty database in %s; its data is in %s", name, m.To, m.From), state)...)
		case outdated:
			text := fmt.Sprintf("%s would start with an outdated database in %s; it has run in %s since that was last used", name, m.To, m.From)
			all = append(all, c.losesCluster(m, text, state)...)
		default:
			all = append(all, c.losesCluster(m, name+" would look for the files of "+m.From+" in "+m.To+c.flaw(m.From, m.To, state), state)...)
		}
	}
	return all
}

func serverName(s *system.Service) string {
	if s.Container != nil {
		return "PostgreSQL in " + s.Container.Title()
	}
	return "PostgreSQL"
}

// clusterState judges the new folder. Of two clusters, the one with the newer control file has the data.
func (c *Change) clusterState(m system.Move) CopyState {
	place := c.preview(m.To)
	used, left := c.Host.Modified[m.From+postgresControl], c.Host.Modified[place+postgresControl]
	isCopy := left.Equal(used.Truncate(time.Second)) // tar keeps only whole seconds
	isUnanswered := func(file string) bool { return c.Host.Paths[file] == noAnswer }
	switch {
	case !isMounted(place):
		return unmounted
	case c.Host.Paths[place+postgresMarker] == "":
		return empty
	case slices.ContainsFunc([]string{place + postgresMarker, place + postgresControl, m.From + postgresControl}, isUnanswered):
		return unseen
	case !left.IsZero() && !isCopy && used.After(left):
		return outdated
	case len(c.missing(m.From, m.To)) > 0:
		return partial
	}
	return complete
}

// keepsVersion reports whether a cluster moves without an upgrade, so that the new folder must have the same files.
func (c *Change) keepsVersion(m system.Move) bool {
	old := c.Old.Services[m.Service.Name]
	if old == nil || len(old.Programs) == 0 || len(m.Service.Programs) == 0 {
		return false
	}
	return versionStart(old.Programs[0].Version, 1) == versionStart(m.Service.Programs[0].Version, 1)
}

// versionStart returns the first numbers of a version.
func versionStart(version string, numbers int) string {
	parts := strings.FieldsFunc(version, func(r rune) bool { return r == '.' || r == '-' })
	return strings.Join(parts[:min(numbers, len(parts))], ".")
}

// changesCollations notes another minor version of glibc, which may sort text otherwise than the indexes of a cluster do.
func changesCollations(c *Change) (all []finding) {
	for _, name := range slices.Sorted(maps.Keys(c.New.Services)) {
		old, s := c.Old.Services[name], c.New.Services[name]
		if old == nil || old.Cluster() == "" || s.Cluster() == "" {
			continue
		}
		was, is := versionStart(old.Libc(), 2), versionStart(s.Libc(), 2)
		if was == "" || is == "" || was == is {
			continue
		}
		text := fmt.Sprintf("%s gets glibc %s instead of %s, whose collations may differ; afterwards, run `REINDEX DATABASE NAME` and "+
			"`ALTER DATABASE NAME REFRESH COLLATION VERSION` in each database, also in template1", serverName(s), is, was)
		all = lists.Distinct(all, noteAbout("glibc-"+was, text))
	}
	return all
}
