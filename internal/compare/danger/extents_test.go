package danger

import (
	"slices"
	"testing"
	"time"
)

func extents(from string, old Extent, to string, new Extent) edit {
	return func(c *Change) { c.Host.Extents = map[string]Extent{from: old, to: new} }
}

func TestNoAdviceReplacesMuchByLittle(t *testing.T) {
	july := time.Date(2026, 7, 1, 10, 0, 0, 0, time.UTC)
	little, much := Extent{Files: 1, Bytes: 4096, Newest: july}, Extent{Files: 900, Bytes: 5 << 30, Newest: july.AddDate(0, -1, 0)}
	state := func(s CopyState, old, new Extent) []edit {
		return []edit{stateMoved, copied("/var/lib/a", "/var/lib/b", s), extents("/var/lib/a", old, "/var/lib/b", new)}
	}
	bumped := func(old, new Extent) []edit {
		return []edit{replace(postgres, "/16", "/17"), hostHas("/var/lib/postgresql/17/PG_VERSION", "b"), extents("/var/lib/postgresql/16", old, "/var/lib/postgresql/17", new), func(c *Change) {
			c.Host.Modified = map[string]time.Time{"/var/lib/postgresql/16" + postgresControl: july, "/var/lib/postgresql/17" + postgresControl: july.Add(-time.Hour)}
		}}
	}
	replaces := []string{"move /var/lib/b aside", "moveData", "cp -a"}
	compares := []string{"Compare the two first", "accept this danger", "!aside", "!moveData", "!cp -a", "!postgresUpgrade", "!migrate"}
	for name, tt := range map[string]struct {
		edits []edit
		parts []string
	}{
		"a small, outdated copy": {state(outdated, much, little), slices.Concat([]string{"/var/lib/a has 900 files, 5368.7 MB, last written 2026-06-01 10:00:00 UTC.\n/var/lib/b has 1 file, 4"}, replaces)},
		"the same size":          {state(outdated, much, much), replaces},
		"a little more":          {state(outdated, Extent{Files: 800, Bytes: 4 << 30}, much), replaces},
		"a fresh start":          {state(outdated, little, much), slices.Concat([]string{"/var/lib/a has 1 file", "/var/lib/b has 900 files"}, compares)},
		"with a large, new log":  {state(outdated, Extent{Files: 3, Bytes: 9 << 30}, much), compares},
		"one large database":     {state(outdated, little, Extent{Files: 1, Bytes: 1 << 20}), compares},
		"too much to count":      {state(outdated, much, Extent{Files: 5, IsPart: true}), append([]string{"at least 5 files"}, compares...)},
		"other, newer files":     {state(partial, little, much), compares},
		"moved one level deep":   {state(nested, little, much), []string{"up one level", "!aside"}},
		"a leftover cluster":     {bumped(much, much), []string{"16 has 900 files", "17 has 900 files", "postgresUpgrade"}},
		"the real cluster":       {bumped(little, much), compares},
		"a mount":                {[]edit{persist("/srv"), copied("/srv", "/data/srv", outdated), extents("/srv", little, "/data/srv", much)}, compares},
	} {
		dangers, _ := changed(tt.edits...).Find()
		if len(dangers) != 1 {
			t.Errorf("%s: got %v", name, dangers)
			continue
		}
		inOrder(t, name, dangers[0].Advice, tt.parts...)
	}

	c := changed(state(outdated, much, little)...)
	delete(c.Host.Extents, "/var/lib/b")
	dangers, _ := c.Find()
	inOrder(t, "no answer", dangers[0].Advice, append([]string{"could not count the files in /var/lib/b"}, compares...)...)
}
