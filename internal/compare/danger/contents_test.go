package danger

import (
	"testing"
	"time"
)

// hasRun moves PostgreSQL to a folder that has a database, and says when a server last wrote to each. A negative time is unknown.
func hasRun(inOld, inNew time.Duration) []edit {
	return []edit{replace(postgres, "postgresql/16", "moved"), func(c *Change) {
		c.Host.Modified = map[string]time.Time{}
		for folder, at := range map[string]time.Duration{"/var/lib/postgresql/16": inOld, "/var/lib/moved": inNew} {
			if at >= 0 {
				c.Host.Modified[folder+"/global/pg_control"] = time.Unix(1e9, 0).Add(at)
			}
		}
	}}
}

func movedCluster(version string) edit {
	return func(c *Change) {
		c.Old.setUnit("postgresql.service", runs("postgresql-16.4", "Environment=PGDATA=/var/lib/postgresql/16"))
		c.New.setUnit("postgresql.service", runs("postgresql-"+version, "Environment=PGDATA=/pg"))
		c.Old.Files[postgres], c.New.Files[postgres] = "", ""
	}
}

var contentsCases = []ruleCase{
	{"new major version", "postgresql", []edit{replace(postgres, "/16", "/17")}},
	{"migrated", "", []edit{replace(postgres, "postgresql/16", "moved")}},
	{"PostgreSQL removed", "", []edit{remove(postgres)}},
	{"older lock file", "older-nixpkgs", []edit{replace(version, "0610", "0502")}},
	{"older release", "older-nixpkgs", []edit{replace(version, "26.05.20260610", "25.11.20260620")}},
	{"update", "", []edit{replace(version, "0610", "0701")}},
	{"newer release", "", []edit{replace(version, "26.05.20260610", "26.11.20260601")}},
	{"no date", "", []edit{replace(version, "20260610", "19700101")}},
	{"a channel", "", []edit{replace(version, "20260610", "1234")}},
	{"older in a rollback", "", []edit{replace(version, "0610", "0502"), func(c *Change) { c.Rollback = true }}},
	{"another node's name", "host-name", []edit{replace(hostname, "web", "db")}},
	{"another node with a domain", "host-name", []edit{replace(hostname, "web", "db"), func(c *Change) { c.Node, c.Nodes = "web.example.org", []string{"db.example.org"} }}},
	{"a new name", "", []edit{replace(hostname, "web", "www")}},
	{"a variant of a node", "", []edit{replace(hostname, "web", "db"), func(c *Change) { c.Node, c.Nodes = "test-db", []string{"db", "test-db"} }}},

	{"PostgreSQL moved to an empty folder", "postgresql: empty database in /pg; its data is in /var/lib/postgresql/16", []edit{
		replace(postgres, `"PGDATA=/var/lib/postgresql/16"`, "LANG=C\nEnvironment=PGDATA=/pg"),
	}},
	{"PostgreSQL moved without an upgrade", "postgresql: `mkdir -p /pg && cp -a /var/lib/postgresql/16/. /pg`, and try again. See docs/data.md#move-", []edit{movedCluster("16.4")}},
	{"PostgreSQL moved with an upgrade", "postgresql: migrate the data", []edit{movedCluster("17.2")}},
	{"PostgreSQL moved to a new disk", "postgresql: which isn't mounted yet", []edit{replace(postgres, "/var/lib", "/x"), add(fstab, "/dev/sdc /x ext4 defaults")}},
	{"PostgreSQL has no data yet", "", []edit{replace(postgres, "/16", "/17"), func(c *Change) { clear(c.Host.Paths) }}},
	{"a leftover database", "postgresql: outdated database in /var/lib/moved; it has run in /var/lib/postgresql/16", hasRun(time.Hour, 0)},
	{"left within the second in which the old one started", "postgresql", hasRun(900*time.Millisecond, 100*time.Millisecond)},
	{"pg_upgrade has run", "", hasRun(0, time.Minute)},
	{"pg_upgrade --link has renamed the old control file", "", hasRun(-1, 0)},
	{"copied with cp -a", "", hasRun(time.Millisecond, time.Millisecond)},
	{"copied with tar", "", hasRun(time.Millisecond, 0)},
	{"the new folder has no control file", "", hasRun(0, -1)},
	{"a revert", "older-nixpkgs?: would be downgraded", []edit{replace(version, "0610", "0609"), func(c *Change) { c.MayBeOutdated = false }}},
	{"a day older", "older-nixpkgs: from 26.05.20260610 to 26.05.20260609", []edit{replace(version, "0610", "0609")}},
	{"another commit of the same day", "", []edit{replace(version, "abc", "aaa")}},
	{"older, with a tag", "older-nixpkgs", []edit{replace(version, "26.05", "hardened-25.11")}},
	{"the date of an archive", "", []edit{replace(version, "20260610", "19800101")}},
	{"an older channel", "older-nixpkgs", []edit{both(replace(version, "20260610", "1234")), replace(version, "1234", "1233")}},
	{"a much newer channel", "", []edit{both(replace(version, "20260610", "987")), replace(version, "987", "1234")}},
	{"from a prerelease to its release", "", []edit{both(replace(version, ".20260610", "pre9999")), replace(version, "pre9999", ".1000")}},
	{"a version without a number", "", []edit{both(replace(version, ".20260610", ".1234")), replace(version, ".1234.abc1234", "")}},
	{"a label of one's own", "", []edit{replace(version, "26.05.", "mine")}},
	{"formerly a label of one's own", "", []edit{func(c *Change) { c.Old.Files[version] = "mine" }}},
	{"older behind a label of one's own", "older-nixpkgs: from 26.05.20260610 to 26.05.20260609", []edit{
		both(replace(version, "26.05.", "mine")), both(add(osRelease, "ANSI_COLOR=0\nBUILD_ID=\"26.05.20260610.abc1234\"")), replace(osRelease, "0610", "0609"),
	}},
	{"older behind a BUILD_ID of one's own", "older-nixpkgs", []edit{both(add(osRelease, "BUILD_ID=mine\nIMAGE_ID=web-26.05")), replace(version, "0610", "0609")}},
	{"only the label looks older", "", []edit{both(add(osRelease, "BUILD_ID=26.05.20260610.abc1234")), replace(version, "26.05", "app-24.11")}},
	{"another field with a version", "", []edit{add(osRelease, "BASE_BUILD_ID=25.11")}},
	{"the host had that name before", "", []edit{both(replace(hostname, "web", "db"))}},
	{"another node's name in a rollback", "", []edit{replace(hostname, "web", "db"), func(c *Change) { c.Rollback = true }}},
	{"the start of another node's name", "", []edit{replace(hostname, "web", "d")}},
	{"db is not a variant of db2", "host-name: of node db", []edit{replace(hostname, "web", "db"), func(c *Change) { c.Node = "db2" }}},
	{"the name from DHCP", "", []edit{remove(hostname)}},
}

func TestContentsRules(t *testing.T) { check(t, contentsCases) }
