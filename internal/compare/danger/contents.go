package danger

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file has the rules about what a system is: its database and its age.

// Every initialised data directory has postgresMarker. A server writes postgresControl when it starts or stops, and at each checkpoint.
const postgresMarker, postgresControl = "/PG_VERSION", "/global/pg_control"

// clusters are the moves of PostgreSQL's data folder.
func (c *Change) clusters() []system.Move {
	return lists.Filter(c.moves(), func(m system.Move) bool { return m.IsCluster })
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
		if c.Host.Paths[m.From+postgresMarker] != "" {
			all = append(all, c.judgeCluster(m)...)
		}
	}
	return all
}

func (c *Change) judgeCluster(m system.Move) []finding {
	was, is, name := m.From, m.To, "PostgreSQL"
	if container := m.Service.Container; container != nil {
		name += " in " + container.Title()
	}
	if marker := c.preview(is + postgresMarker); marker == "" {
		return doubt("whether " + name + " finds its data in " + is + ", which isn't mounted yet")
	} else if c.Host.Paths[marker] == "" {
		return c.losesCluster(m, fmt.Sprintf("%s would start with an empty database in %s; its data is in %s", name, is, was), empty)
	}
	used, left := c.Host.Modified[was+postgresControl], c.Host.Modified[c.preview(is+postgresControl)]
	isCopy := left.Equal(used.Truncate(time.Second)) // tar keeps only whole seconds
	if left.IsZero() || isCopy || !used.After(left) {
		return nil
	}
	return c.losesCluster(m, fmt.Sprintf("%s would start with an outdated database in %s; it has run in %s since that was last used", name, is, was), outdated)
}

// label matches the release in a version of NixOS, and the date of a flake or the number of a channel: 26.05.20260610.abc1234,
// 26.05.1234.abc1234 or 26.11pre912345.abc1234. Tags may come before it.
var label = regexp.MustCompile(`(?:^|-)(\d\d\.(?:05|11))(?:(\.|pre)(\d{1,10})\.)?`)

// nixpkgsVersion prefers the BUILD_ID of os-release, which system.nixos.label doesn't change. A system may replace either.
func (s System) nixpkgsVersion() []string {
	_, buildID, _ := strings.Cut("\n"+s.Files[osRelease], "\nBUILD_ID=")
	buildID, _, _ = strings.Cut(buildID, "\n")
	if match := label.FindStringSubmatch(strings.Trim(buildID, `"`)); match != nil {
		return match
	}
	return label.FindStringSubmatch(strings.TrimSpace(s.Files[version]))
}

func downgrades(c *Change) []finding {
	was, is := c.Old.nixpkgsVersion(), c.New.nixpkgsVersion()
	if c.Rollback || was == nil || is == nil {
		return nil
	}
	// A source without a date has that of 1970, or of 1980 if it came from an archive.
	comparable := was[2] == is[2] && len(was[3]) == len(is[3]) && !slices.Contains([]string{"19700101", "19800101"}, is[3])
	if is[1] > was[1] || (is[1] == was[1] && (!comparable || is[3] >= was[3])) {
		return nil
	}
	return []finding{{
		subject: strings.Trim(was[0], "-."),
		text:    fmt.Sprintf("nixpkgs would be downgraded from %s to %s, and older programs may not read what newer ones have written", strings.Trim(was[0], "-."), strings.Trim(is[0], "-.")),
		advice:  "Unless you are reverting an update on purpose, your flake.lock is out of date: run `git pull` or `nix flake update`.",
		unsure:  !c.MayBeOutdated,
	}}
}
