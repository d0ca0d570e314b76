package danger

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func runs(program, settings string) string {
	return "[Service]\nExecStart=" + inStore("a", program) + "/bin/run\n" + settings + "\n"
}

// revert gives a unit another program, with the same settings.
func revert(name, before, after, settings string) edit {
	return func(c *Change) {
		c.Old.setUnit(name, runs(before, settings))
		c.New.setUnit(name, runs(after, settings))
	}
}

const shopState = "StateDirectory=shop"

var (
	shopHasFiles = folders("/var/lib/shop", "")
	olderShop    = revert("shop.service", "shop-2.3", "shop-1.7", shopState)
	olderCron    = revert("shop-cron.service", "shop-2.3", "shop-1.7", "")
	// movedOlderShop reverts an upgrade that came with a new folder.
	movedOlderShop edit = func(c *Change) {
		c.Old.setUnit("shop.service", runs("shop-2.3", "StateDirectory=shop2"))
		c.New.setUnit("shop.service", runs("shop-1.7", shopState))
	}
	olderCluster edit = func(c *Change) {
		c.Old.setUnit("postgresql.service", runs("postgresql-16.4", "StateDirectory=postgresql\nEnvironment=PGDATA=/var/lib/postgresql/16"))
		c.New.setUnit("postgresql.service", runs("postgresql-15.8", "StateDirectory=postgresql\nEnvironment=PGDATA=/var/lib/postgresql/15"))
		c.Old.Files[postgres], c.New.Files[postgres] = "", ""
		folders("/var/lib/postgresql", "")(c)
	}
)

// olderInScript reverts a program that a script names at %s.
func olderInScript(script string) edit {
	return func(c *Change) {
		for version, s := range map[string]System{"2.3": c.Old, "1.7": c.New} {
			s.setUnit("db.service", "ExecStart=/etc/start\n"+shopState)
			s.System.Files["etc/start"] = "#!/bin/sh\n" + fmt.Sprintf(script, inStore("a", "shop-"+version)+"/bin/run")
		}
	}
}

func updatesNixpkgs(c *Change) {
	c.Old.System.Files[version], c.New.System.Files[version] = "26.05.20260610.abc1234", "26.11.20261201.abc1234"
}

func unstarted(services ...string) edit { return func(c *Change) { c.Unstarted = services } }

func images(before, after string) edit {
	const run = "ExecStart=/bin/podman run -v /var/lib/shop:/data "
	return service(run+before, run+after)
}

var downgradeCases = []ruleCase{
	{"a lower tag before a digest", "downgrade: shop 16.4 on data that version 17.1 may", []edit{images("shop:17.1@sha256:11", "shop:16.4@sha256:22"), shopHasFiles}},
	{"a lower tag without the digest", "downgrade", []edit{images("shop:17@sha256:11", "shop:16"), shopHasFiles}},
	{"a lower digest", "", []edit{images("shop:17@sha256:22", "shop:17@sha256:11"), shopHasFiles}},
	{"a lower digest without a tag", "", []edit{images("shop@sha256:22", "shop@sha256:11"), shopHasFiles}},
	{"a lower major version", "downgrade: shop.service would start shop 1.7 on data that version 2.3 may have migrated", []edit{olderShop, shopHasFiles}},
	{"10 is above 9", "downgrade", []edit{revert("shop.service", "shop-10.0", "shop-9.9", shopState), shopHasFiles}},
	{"a service with another name", "downgrade: web.service would start shop", []edit{revert("web.service", "shop-2.3", "shop-1.7", shopState), shopHasFiles}},
	{"its data is in a database", "downgrade", []edit{revert("shop.service", "shop-2.3", "shop-1.7", "After=mysql.service")}},
	{"a job runs it too", "downgrade: shop.service", []edit{olderShop, olderCron, shopHasFiles}},
	{"only the job has not run", "downgrade", []edit{olderShop, olderCron, shopHasFiles, unstarted("shop-cron")}},
	{"the data was copied back", "downgrade", []edit{movedOlderShop, copied("/var/lib/shop2", "/var/lib/shop", complete)}},
	{"it returns to an outdated copy", "state-directory", []edit{movedOlderShop, copied("/var/lib/shop2", "/var/lib/shop", outdated)}},
	{"it starts afresh", "state-directory", []edit{movedOlderShop, folders("/var/lib/shop2", "/var/lib/shop /var/lib/private/shop")}},
	{"PostgreSQL gets another cluster", "postgresql", []edit{olderCluster}},
	{"it has never started", "", []edit{olderShop, shopHasFiles, unstarted("shop")}},
	{"its folder is empty", "", []edit{olderShop, folders("", "/var/lib/shop")}},
	{"the host can't look", "downgrade", []edit{olderShop}},
	{"nor into a folder that we only guess", "", []edit{revert("shop.service", "shop-2.3", "shop-1.7", "")}},
	{"a script ends with it", "downgrade: db.service would start shop 1.7", []edit{olderInScript("prepare\nexec %s --serve\n# done"), shopHasFiles}},
	{"a script ends with it in one of two ways", "downgrade", []edit{olderInScript("if a; then\n  exec %s\nfi"), shopHasFiles}},
	{"a script only calls it", "", []edit{olderInScript("%s --convert\nexec /opt/db"), shopHasFiles}},
	{"a build number becomes a version", "", []edit{revert("shop.service", "shop-10408", "shop-0.2.0", shopState), shopHasFiles, updatesNixpkgs}},
	{"with the same nixpkgs", "downgrade", []edit{revert("shop.service", "shop-10408", "shop-0.2.0", shopState), shopHasFiles}},
	{"a project stops making releases", "", []edit{revert("shop.service", "shop-2.3", "shop-0-unstable-2026-01-01", shopState), shopHasFiles, updatesNixpkgs}},
	{"back to the time before its releases", "downgrade", []edit{revert("shop.service", "shop-2.3", "shop-0-unstable-2026-01-01", shopState), shopHasFiles}},
	{"a lower version with a newer nixpkgs", "downgrade", []edit{olderShop, shopHasFiles, updatesNixpkgs}},
	{"a lower minor version", "", []edit{revert("shop.service", "shop-2.3", "shop-2.1", shopState), shopHasFiles}},
	{"an upgrade", "", []edit{revert("shop.service", "shop-1.7", "shop-2.3", shopState), shopHasFiles}},
	{"a year", "", []edit{revert("shop.service", "shop-2026.1.0", "shop-2025.12.3", shopState), shopHasFiles}},
	{"a date", "", []edit{revert("shop.service", "shop-20260101", "shop-20251224", shopState), shopHasFiles}},
	{"another program", "", []edit{revert("shop.service", "shop-2.3", "store-1.7", shopState), shopHasFiles}},
	{"only settings that we can't read", "", []edit{revert("shop.service", "shop-2.3", "shop-1.7", "EnvironmentFile=/run/keys/shop")}},
	{"an exporter of a database", "", []edit{revert("shop-exporter.service", "shop-2.3", "shop-1.7", "After=mysql.service")}},
	{"a tool that it calls", "", []edit{revert("shop.service", "magick-7.1", "magick-6.9", shopState+"\nExecStartPre="+inStore("b", "shop-2.3")+"/bin/shop"), shopHasFiles}},
}

func TestDowngrades(t *testing.T) { check(t, downgradeCases) }

func TestWhatStopsARollback(t *testing.T) {
	keepsData := func(folder string) edit { return both(unit("app.service", "ExecStart=/bin/app --data-dir "+folder)) }
	for name, tt := range map[string]struct {
		want  bool
		edits []edit
	}{
		"a downgrade":                    {true, []edit{olderShop, shopHasFiles}},
		"another cluster":                {true, []edit{olderCluster}},
		"an empty folder":                {true, []edit{stateMoved, onlyOldState}},
		"a service's disk goes":          {true, []edit{keepsData("/data/app"), noData}},
		"a mount inside its folder goes": {true, []edit{keepsData("/var/lib/app"), noLongerPersist("/var/lib/app/uploads"), folders("", "/var/lib/app")}},
		"a disk that no service needs":   {false, []edit{noData}},
		"a lock-out":                     {false, []edit{iptables("")}},
		"a disk that the host never had": {false, []edit{add(fstab, "/dev/disk/by-label/gone /srv ext4 defaults 0 2")}},
		"an older nixpkgs":               {false, []edit{replace(version, "20260610", "20260510")}},
	} {
		dangers, _ := changed(tt.edits...).Find()
		if len(dangers) != 1 || dangers[0].StopsRollback != tt.want {
			t.Errorf("%s: expected one danger with StopsRollback = %t, got %+v", name, tt.want, dangers)
		}
	}
}

func TestForesee(t *testing.T) {
	for name, tt := range map[string]struct {
		want  string
		edits []edit
	}{
		"a move":                 {"[state-directory:/var/lib/a]", []edit{stateMoved, onlyOldState}},
		"a downgrade":            {"[downgrade:shop-2.3]", []edit{olderCron, olderShop, shopHasFiles}},
		"an older cluster":       {"[postgresql:/var/lib/postgresql/16-to-15]", []edit{olderCluster}},
		"a moved cluster":        {"[postgresql:/var/lib/postgresql/16]", []edit{movedCluster("17.2")}},
		"another database":       {"[database:app-sqlite]", []edit{takesUpPostgreSQL, hasSQLite("db.sqlite3")}},
		"a lost volume":          {"[state-directory:/srv/shop]", []edit{losesVolume("/data")}},
		"a service without data": {"[]", []edit{olderCron}},
		"a minor version":        {"[]", []edit{revert("shop.service", "shop-2.3", "shop-2.1", shopState)}},
	} {
		c := changed(tt.edits...)
		onHost, _ := c.Find()
		var got []string
		for _, d := range Foresee(c.Old.System, c.New.System, Modules{}) {
			got = append(got, d.Acceptance())
			if d = d.InReview(nodemap.Node{}, nodemap.Node{}); !strings.Contains(d.Advice, `deploy.acceptDangers = [ "`+d.Acceptance()+`" ];`) {
				t.Errorf("%s: got the advice %q", name, d.Advice)
			}
			if !slices.ContainsFunc(onHost, func(found Danger) bool { return found.Acceptance() == d.Acceptance() }) {
				t.Errorf("%s: %s doesn't accept what the host finds: %v", name, d.Acceptance(), onHost)
			}
		}
		if fmt.Sprint(got) != tt.want {
			t.Errorf("%s: expected %s, got %s", name, tt.want, got)
		}
	}
}
