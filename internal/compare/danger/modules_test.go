package danger

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func lineOf(units, from, to string) system.MoveLine {
	return system.MoveLine{Units: strings.Fields(units), From: from, To: to}
}

func hasLine(units, from, to string) edit {
	return func(c *Change) {
		c.Modules.Moves = append(c.Modules.Moves, MoveLine{MoveLine: lineOf(units, from, to)})
	}
}

func hadLine(from, to string) edit {
	return func(c *Change) { c.Modules.Earlier = append(c.Modules.Earlier, lineOf("app.service", from, to)) }
}

func isDue(c *Change)    { c.Modules.Moves[0].IsDue = true }
func mayBeDue(c *Change) { c.Modules.Moves[0].MayBeDue = true }

// beside gives both systems another service. The edits of app.service must follow it.
func beside(text string) edit { return both(unit("till.service", text)) }

var (
	filmsLine  = hasLine("app.service", "/srv/a", "/srv/b")
	onlyOldDir = folders("/srv/a", "/srv/b")
	// filmsCopied leaves no danger but those of the line itself.
	filmsCopied = folders("/srv/a /srv/b", "")
	tillWrites  = beside("ReadWritePaths=/srv/a")
)

var lineCases = []ruleCase{
	{"a line makes data of a folder", "state-directory: empty /srv/b", []edit{movedFilms, filmsLine, onlyOldDir}},
	{"whose copy is outdated", "state-directory: outdated", []edit{movedFilms, filmsLine, copied("/srv/a", "/srv/b", outdated)}},
	{"whose copy is complete", "", []edit{movedFilms, filmsLine, filmsCopied}},
	{"in a revert", "state-directory", []edit{movedFilms, hasLine("app.service", "/srv/b", "/srv/a"), onlyOldDir}},
	{"in a revert without the line", "state-directory", []edit{movedFilms, hadLine("/srv/b", "/srv/a"), onlyOldDir}},
	{"a line for other folders", "state-directory?", []edit{movedFilms, hasLine("app.service", "/srv/c", "/srv/d"), onlyOldDir}},
	{"a disk goes with a line's folder", "unmount", []edit{
		service("Environment=FILMS=/data/a", "Environment=FILMS=/data/a"), hadLine("/srv/a", "/data/a"),
		replace(fstab, " /data ", " /x "), tmpfiles("L+ /data - - - - /x"),
	}},
	{"a revert removes the bind mount of the copy", "unmount", []edit{
		service("Environment=FILMS=/srv/a", "Environment=FILMS=/srv/a"), hadLine("/srv/a", "/data/b"), formerly(fstab, "/data/b /srv/a none bind"),
		folders("/srv/a", ""), func(c *Change) { c.Host.Mounted = []string{"/", "/srv/a"} },
	}},
	{"a share covers a line's folder", "hidden-files", []edit{
		service("Environment=FILMS=/srv/a", "Environment=FILMS=/srv/a"), hadLine("/old", "/srv/a"), add(fstab, "nas:/srv /srv nfs defaults"), folders("/srv", ""),
	}},

	{"another service writes there", `state-directory: service = [ "app.service" "till.service" ]; from = "/srv/a"; to = "/srv/b";`, []edit{
		tillWrites, movedFilms, filmsLine, isDue, filmsCopied,
	}},
	{"the systems show no move, but it is due", "state-directory: till.service also keeps its data in /srv/a", []edit{tillWrites, filmsLine, isDue}},
	{"the line lists it", "", []edit{tillWrites, hasLine("app.service till.service", "/srv/a", "/srv/b"), isDue}},
	{"the move is not due", "", []edit{tillWrites, movedFilms, filmsLine, filmsCopied}},
	{"only the systems say that it is", "state-directory: till.service also", []edit{tillWrites, movedFilms, filmsLine, mayBeDue, filmsCopied}},
	{"nothing says so", "", []edit{tillWrites, filmsLine, mayBeDue}},
}

func TestMoveLines(t *testing.T) { check(t, lineCases) }

func TestAnUnlistedServiceIsRefusedBeforeTheSteps(t *testing.T) {
	dangers := changed(tillWrites, filmsLine, isDue).Shown()
	if len(dangers) != 1 || dangers[0].Acceptance() != "state-directory:till.service" {
		t.Fatalf("got %+v", dangers)
	}
	if dangers[0].MayBeRemovedBy(nodemap.Step{Run: nodemap.Command{Script: "true"}}) {
		t.Error("the refusal would wait for the copy")
	}
	inOrder(t, "the effect", Effects(dangers[0].Acceptance()), "may lack what that service writes")
}

func TestNoRefusalOffersAModuleThatTheNodeHas(t *testing.T) {
	upgrades := func(from, to int) edit {
		return func(c *Change) { c.Modules.Upgrades = []nodemap.PostgresUpgrade{{From: from, To: to}} }
	}
	const offer = "!deploy-ssh.lib"
	for name, tt := range map[string]struct {
		edits []edit
		parts []string
	}{
		"the same folders":     {[]edit{movedFilms, filmsLine, onlyOldDir}, []string{offer, "already has", "--no-steps", "cp -a"}},
		"a folder around them": {[]edit{service("Environment=DATA=/srv/a/x", "Environment=DATA=/srv/b/x"), filmsLine, folders("/srv/a/x", "/srv/b/x")}, []string{offer}},
		"a private folder":     {[]edit{stateMoved, onlyOldState, hasLine("app.service", "/var/lib/a", "/var/lib/private/b")}, []string{offer, "already has"}},
		"a copy is in the way": {[]edit{movedFilms, filmsLine, copied("/srv/a", "/srv/b", outdated)}, []string{offer, "move /srv/b aside, and try again"}},
		"another target":       {[]edit{movedFilms, hasLine("app.service", "/srv/a", "/srv/c"), onlyOldDir}, []string{offer, `from "/srv/c" to "/srv/b"`}},
		"the opposite line":    {[]edit{movedFilms, hasLine("app.service", "/srv/b", "/srv/a"), onlyOldDir}, []string{"replace the node's", `from = "/srv/a"`}},
		"only an earlier line": {[]edit{movedFilms, hadLine("/srv/a", "/srv/b"), onlyOldDir}, []string{"put this in the node"}},
		"all services":         {[]edit{beside("Environment=FILMS=/tank/a"), service("Environment=FILMS=/tank/a", "Environment=FILMS=/tank/b"), hadLine("/tank/b", "/tank/a"), folders("/tank/a", "/tank/b")}, []string{`[ "app.service" "till.service" ]`}},
		"the same versions":    {[]edit{movedCluster("17.2"), upgrades(16, 17)}, []string{offer, "already has a postgresUpgrade", "migrate the data"}},
		"those of last time":   {[]edit{movedCluster("17.2"), upgrades(15, 16)}, []string{offer, "`from = 16; to = 17;`"}},
		"a cluster's own line": {[]edit{movedCluster("16.9"), hasLine("postgresql.service", "/var/lib/postgresql/16", "/pg")}, []string{offer, "already has"}},
	} {
		dangers, _ := changed(tt.edits...).Find()
		if len(dangers) != 1 {
			t.Errorf("%s: got %v", name, dangers)
			continue
		}
		inOrder(t, name, dangers[0].Advice, tt.parts...)
	}
}

func ownedBy(folder, user string) edit {
	return func(c *Change) { c.Host.Owners = map[string]string{folder: user} }
}

var filmsOfShop = service("User=shop\nEnvironment=FILMS=/srv/a", "User=shop\nEnvironment=FILMS=/srv/b")

var ownerCases = []ruleCase{
	{"its own user has the files", `state-directory: service = "app.service"; from = "/srv/a"`, []edit{filmsOfShop, onlyOldDir, ownedBy("/srv/a", "shop")}},
	{"and they are copied", "", []edit{filmsOfShop, filmsCopied, ownedBy("/srv/a", "shop")}},
	{"another user has them", "state-directory?", []edit{filmsOfShop, onlyOldDir, ownedBy("/srv/a", "root")}},
	{"the host names no owner", "state-directory?", []edit{filmsOfShop, onlyOldDir}},
	{"its folder stands for the data in it", "state-directory: its files are in /srv/a To", []edit{
		service("User=shop\nEnvironment=A=/srv/a DB=/srv/a/db", "User=shop\nEnvironment=A=/srv/b DB=/srv/b/db"),
		folders("/srv/a /srv/a/db", "/srv/b /srv/b/db"), ownedBy("/srv/a", "shop"),
	}},
}

func TestOwnedFolders(t *testing.T) {
	check(t, ownerCases)
	if q := changed(stateMoved, onlyOldState).Questions(); len(q.Owners) > 0 || len(q.Extents) > 0 {
		t.Errorf("the host is asked for more than the rules need: %+v", q)
	}
}

func TestANewLineNamesTheInputThatItNeeds(t *testing.T) {
	for name, tt := range map[string]struct {
		modules Modules
		isNamed bool
	}{
		"the flake has it":               {Modules{}, false},
		"it may lack it":                 {Modules{MayLackLibrary: true}, true},
		"the node uses a module already": {Modules{MayLackLibrary: true, Moves: []MoveLine{{}}}, false},
	} {
		if got := tt.modules.newLine("postgresUpgrade { }"); strings.Contains(got, "flake input deploy-ssh") != tt.isNamed {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
