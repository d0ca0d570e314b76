package moved

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/host/moves"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

var nothing = moves.Write{None: true}

// shopCopy went from /a to /b between the systems "old" and "new", and has been written to.
func shopCopy(edit func(*moves.Copy)) moves.Copy {
	c := moves.Copy{
		From: "/a", To: "/b", Source: "/a", Target: "/real/b", Services: []string{"shop.service"}, OldSystem: "old", NewSystem: "new",
		IsNamed: true, OldWrite: nothing, NewWrite: moves.Write{File: "/real/b/orders"},
	}
	if edit != nil {
		edit(&c)
	}
	return c
}

func naming(unit string, folders ...string) *system.System {
	data := lists.Map(folders, func(folder string) system.Path { return system.Path{Path: folder} })
	return &system.System{Services: map[string]*system.Service{unit: {Unit: unit, Data: data}}}
}

func systems() map[string]*system.System {
	mounted := naming("shop.service", "/a")
	mounted.Mounts = system.Mounts{"/a": {Device: "/b", Point: "/a"}}
	return map[string]*system.System{
		"new": naming("shop.service", "/a"), "reverted": naming("shop.service", "/a/db"), "later": naming("shop.service", "/b"),
		"both": naming("shop.service", "/a", "/b"), "backup": naming("backup.service", "/a"), "mounted": mounted,
	}
}

func surveyOf(copies ...moves.Copy) Survey {
	return NewSurvey(moves.Records{Copies: copies}, systems())
}

func TestWhichSystemsLeaveACopy(t *testing.T) {
	for name, c := range map[string]struct {
		edit     func(*moves.Copy)
		from, to string
		leaves   bool
	}{
		"the system of the receipt":             {from: "new", to: "old", leaves: true},
		"a revert with other edits":             {from: "later", to: "reverted", leaves: true},
		"a later system":                        {from: "new", to: "later"},
		"the move's own, whatever it names":     {from: "later", to: "new"},
		"one that keeps its old state folder":   {from: "new", to: "both"},
		"one in which only a backup names it":   {from: "new", to: "backup"},
		"one that mounts the copy":              {from: "new", to: "mounted"},
		"one that was not read":                 {from: "new", to: "unread"},
		"the host has already left it":          {from: "old", to: "reverted"},
		"units that don't show the move":        {from: "new", to: "reverted", edit: func(c *moves.Copy) { c.IsNamed = false }},
		"a cluster, which counts by version":    {from: "new", to: "old", edit: func(c *moves.Copy) { c.Postgres = "18" }},
		"a copy that has since been put aside":  {from: "new", to: "old", edit: func(c *moves.Copy) { c.From, c.To = "", "" }},
		"a mount that the old system would end": {from: "new", to: "old", edit: func(c *moves.Copy) { c.IsOneFolder = true }, leaves: true},
	} {
		if leaves := len(surveyOf(shopCopy(c.edit)).LeftBy(c.from, c.to)) > 0; leaves != c.leaves {
			t.Errorf("%s: got %v", name, leaves)
		}
	}
}

func TestWritesThatAreLeftBehind(t *testing.T) {
	movesBack := func(seconds int64) moves.Copy {
		return moves.Copy{From: "/b", To: "/a", OldSystem: "new", NewSystem: "reverted", Time: time.Unix(seconds, 0)}
	}
	earlier := shopCopy(func(c *moves.Copy) { c.Time = time.Unix(5, 0) })
	for name, c := range map[string]struct {
		copies  []moves.Copy
		running string
		want    []string
	}{
		"the copy is in use":          {[]moves.Copy{shopCopy(nil)}, "later", nil},
		"after a rollback":            {[]moves.Copy{shopCopy(nil)}, "old", []string{"/real/b"}},
		"and a revert":                {[]moves.Copy{shopCopy(nil)}, "reverted", []string{"/real/b"}},
		"of a cluster too":            {[]moves.Copy{shopCopy(func(c *moves.Copy) { c.Postgres = "18" })}, "old", []string{"/real/b"}},
		"nothing was written":         {[]moves.Copy{shopCopy(func(c *moves.Copy) { c.NewWrite = nothing })}, "old", nil},
		"a link leads to the copy":    {[]moves.Copy{shopCopy(func(c *moves.Copy) { c.IsOneFolder = true })}, "old", nil},
		"earlier copies":              {[]moves.Copy{{Asides: []string{"/b.1", "/b.2"}}}, "new", []string{"/b.1", "/b.2"}},
		"the data has moved back":     {[]moves.Copy{earlier, movesBack(9)}, "reverted", nil},
		"it had come from there once": {[]moves.Copy{earlier, movesBack(1)}, "old", []string{"/real/b"}},
	} {
		if diff := cmp.Diff(c.want, surveyOf(c.copies...).LeftBehind(c.running)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestWhetherACopyMayHaveWrites(t *testing.T) {
	for name, c := range map[string]struct {
		write     moves.Write
		broken    []string
		has, gets bool
	}{
		"a file":               {moves.Write{File: "f"}, []string{"shop.service"}, true, true},
		"no answer":            {moves.Write{}, []string{"shop.service"}, true, true},
		"none yet":             {nothing, []string{"other.service"}, false, true},
		"none, and none comes": {nothing, []string{"shop.service"}, false, false},
	} {
		judged := Copy{Copy: shopCopy(func(made *moves.Copy) { made.NewWrite = c.write })}
		if has, gets := judged.MayHaveWrites(), judged.MayGetWrites(c.broken); has != c.has || gets != c.gets {
			t.Errorf("%s: got %v and %v", name, has, gets)
		}
	}
}

func TestWhichStopsEnd(t *testing.T) {
	stops := []moves.Stop{{Module: "a", OldSystem: "old"}, {Module: "b", OldSystem: "old"}}
	for name, c := range map[string]struct {
		ended []moves.Stop
		want  string
	}{
		"first, all that block":           {ToEndFirst(stops, "old", nil), "ab"},
		"but not one that is repeated":    {ToEndFirst(stops, "old", []string{"a"}), "b"},
		"nor any on the new system":       {ToEndFirst(stops, "new", nil), ""},
		"last, also after a failure":      {ToEndLast(stops, "old", false), "ab"},
		"on another system, if it works":  {ToEndLast(stops, "new", true), "ab"},
		"a failed one is left as it is":   {ToEndLast(stops, "new", false), ""},
		"a host that was up to date, too": {ToEndLast(stops, "old", true), "ab"},
	} {
		if got := strings.Join(lists.Map(c.ended, func(s moves.Stop) string { return s.Module }), ""); got != c.want {
			t.Errorf("%s: expected %q, got %q", name, c.want, got)
		}
	}
}

func TestNotesAboutANewCopy(t *testing.T) {
	leftovers := []moves.Leftover{{Kind: moves.Settings, Path: "/a/auto.conf"}, {Kind: moves.Certificate, Path: "/a/s.crt"}, {Kind: moves.Certificate, Path: "/a/s.key"}, {Kind: moves.WAL, Path: "/wal"}}
	for name, c := range map[string]struct {
		edit func(*moves.Copy)
		want []string
	}{
		"a healthy move":      {nil, nil},
		"a late write":        {func(c *moves.Copy) { c.OldWrite = moves.Write{File: "/a/late"} }, []string{"/a/late was written"}},
		"no answer":           {func(c *moves.Copy) { c.OldWrite = moves.Write{} }, []string{"could not check"}},
		"PostgreSQL 17":       {func(c *moves.Copy) { c.Postgres = "17" }, []string{"--all --analyze-in-stages$"}},
		"18, with what stays": {func(c *moves.Copy) { c.Postgres, c.Leftovers = "18", leftovers }, []string{"/a/auto.conf", "/a/s.crt, /a/s.key", "WAL in /wal", "--missing-stats-only && "}},
	} {
		notes := Copy{Copy: shopCopy(c.edit)}.ArrivalNotes()
		if len(notes) != len(c.want) {
			t.Errorf("%s: got %q", name, notes)
			continue
		}
		for i, part := range c.want {
			if !strings.Contains(notes[i]+"$", part) {
				t.Errorf("%s: expected %q in %q", name, part, notes[i])
			}
		}
	}
}
