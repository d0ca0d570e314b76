package danger

import "testing"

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
}

func TestContentsRules(t *testing.T) { check(t, contentsCases) }
