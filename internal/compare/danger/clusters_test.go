package danger

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system/testdata/memory"
)

const clusterRoot = "/var/lib/postgresql"

// newPostgreSQL brings version 17 to a system that has no PostgreSQL.
func newPostgreSQL(c *Change) {
	delete(c.Old.Files, postgres)
	replace(postgres, "/16", "/17")(c)
}

// hasClusters lists them in the order in which they were last used.
func hasClusters(versions ...string) edit {
	return func(c *Change) {
		c.Host.Clusters, c.Host.Modified = map[string][]string{}, map[string]time.Time{}
		for i, version := range versions {
			folder := clusterRoot + "/" + version
			c.Host.Clusters[clusterRoot] = append(c.Host.Clusters[clusterRoot], folder)
			c.Host.Paths[folder+postgresMarker] = "a"
			c.Host.Modified[folder+postgresControl] = time.Unix(int64(1+i), 0)
		}
	}
}

func movedWith(version string, state CopyState) []edit {
	return []edit{movedCluster(version), copied(clusterRoot+"/16", "/pg", state), func(c *Change) { c.Host.Paths["/pg"+postgresMarker] = "b" }}
}

var clusterCases = []ruleCase{
	{"it returns beside its old cluster", "postgresql: empty database in /var/lib/postgresql/17; its data is in /var/lib/postgresql/16", []edit{newPostgreSQL, hasClusters("16")}},
	{"the last used cluster counts", "postgresql: its data is in /var/lib/postgresql/15", []edit{newPostgreSQL, hasClusters("14", "16", "15")}},
	{"it returns to its own cluster", "", []edit{newPostgreSQL, hasClusters("16", "17")}},
	{"it returns to an outdated one", "postgresql: outdated", []edit{newPostgreSQL, hasClusters("17", "18")}},
	{"the host's first cluster", "", []edit{newPostgreSQL, hasClusters()}},
	{"the other cluster is in use", "", []edit{newPostgreSQL, hasClusters("16"), unit("app.service", "Environment=DATA="+clusterRoot+"/16")}},
	{"half a copy of a cluster", "postgresql: incomplete copy", movedWith("16.5", partial)},
	{"an upgraded cluster has other files", "", movedWith("17.2", partial)},
	{"the new folder doesn't answer", "postgresql: has not shown", []edit{movedCluster("17.2"), func(c *Change) { c.Host.Paths["/pg"+postgresMarker] = noAnswer }}},
}

func TestClusters(t *testing.T) { check(t, clusterCases) }

func TestANewGlibcGetsANote(t *testing.T) {
	for _, tt := range []struct{ settings, glibc, want string }{
		{"Environment=PGDATA=/pg", "{2.40-66|2.42-47}", "gets glibc 2.42 instead of 2.40, whose collations"},
		{"Environment=PGDATA=/pg", "{2.40-66|2.40-218}", ""},
		{"StateDirectory=db", "{2.40-66|2.42-47}", ""},
	} {
		const program = "<postgresql-16.{9|11}#a>/bin/postgres"
		source := memory.Source{"postgresql": tt.settings + "\nExecStart=" + program, program: "<glibc-" + tt.glibc + "#a>"}
		read := func(side string) System {
			store, r := source.Build(side), system.NewReader(system.Wanted{})
			if err := r.Read(t.Context(), store, store.Toplevel); err != nil {
				t.Fatal(err)
			}
			return Of(r.Systems[store.Toplevel])
		}
		c := Change{Old: read("$1"), New: read("$2")}
		dangers, notes := c.Find()
		isNoted := len(notes) == 1 && strings.Contains(notes[0].Text, tt.want) && c.Differs()
		if len(dangers) > 0 || isNoted != (tt.want != "") {
			t.Errorf("%+v: got %v and %v", tt, dangers, notes)
		}
	}
}
