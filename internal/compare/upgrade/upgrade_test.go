package upgrade

import (
	"context"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system/testdata/memory"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

type source memory.Source

func (s source) read(t *testing.T, side string) *system.System {
	t.Helper()
	return readFrom(t, memory.Source(s).Build(side))
}

func readFrom(t *testing.T, store memory.Store) *system.System {
	t.Helper()
	r := system.NewReader(system.Wanted{})
	if err := r.Read(t.Context(), store, store.Toplevel); err != nil {
		t.Fatal(err)
	}
	return r.Systems[store.Toplevel]
}

// upgrades compares the systems on a host where only the folders called "full" have files.
func (s source) upgrades(t *testing.T) []Upgrade {
	t.Helper()
	found, hasFiles := Find(s.read(t, "$1"), s.read(t, "$2")), map[string]bool{}
	for _, c := range found {
		for _, folder := range c.Folders {
			hasFiles[folder] = strings.HasSuffix(folder, "/full")
		}
	}
	return Confirm(found, hasFiles)
}

const (
	state    = "StateDirectory=shop\n"
	sameShop = "ExecStart=<shop-1.0>/bin/shop\n"
	newShop  = "ExecStart=<shop-{1.0|1.1}>/bin/shop\n"
	afterDB  = "[Unit]\nAfter=postgresql.target\n"
	postgres = "StateDirectory=postgresql\nExecStart=<postgresql-16.1>/bin/postgres"
	bumped   = "shop 1.0 → 1.1"
	pool     = "ExecStart=<php-with-extensions-{8.3|8.4}>/bin/php-fpm"
	nginx    = "ProtectSystem=strict\nCacheDirectory=nginx\nExecStart=<nginx-{1.26|1.28}>/bin/nginx -c <nginx.conf>"
)

func script(settings, text string) source {
	return source{"shop": settings + "ExecStart=<unit-script-start>/bin/start", "<unit-script-start>/bin/start": "#!<bash-{5.2|5.3}>/bin/bash\n" + text}
}

// unmarked has a script that doesn't look like one.
func unmarked(command string) source {
	return source{"shop": state + "ExecStartPre=<shop-1.0>/bin/check\nExecStart=" + command, "<start>": "exec <odoo-{17|18}>/bin/odoo"}
}

func container(unit, text string) source {
	return source{
		"container@":                   "EnvironmentFile=-/etc/nixos-containers/%i.conf",
		"container@a":                  "EnvironmentFile=-/etc/nixos-containers/%i.conf\nX-Restart-Triggers=<nixos-system-a-{25.05|25.11}>",
		"/etc/nixos-containers/a.conf": "SYSTEM_PATH=<nixos-system-a-{25.05|25.11}>",
		"<nixos-system-a-{25.05|25.11}>/etc/systemd/system/" + unit: "[Service]\n" + text,
	}
}

var cases = []struct {
	name, want string
	source     source
}{
	{"a state folder", bumped, source{"shop": state + newShop}},
	{"a state folder in a drop-in", bumped, source{"shop": newShop, "/etc/systemd/system/shop.service.d/overrides.conf": "[Service]\n" + state}},
	{"a state folder that only the old unit names", bumped, source{"shop": "{" + state + "|}" + newShop}},
	{"an instance of a template", bumped, source{"shop@": "DynamicUser=yes\n" + newShop, "shop@a": state}},
	{"a writable path", bumped, source{"shop": "ProtectSystem=strict\nReadWritePaths=-/tank/shop\n" + newShop}},
	{"a folder in its settings", bumped, source{"shop": newShop + "Environment=C=<shop.toml>", "<shop.toml>": `data_dir = "/tank/shop"`}},
	{"a folder of its user", bumped, source{"shop": newShop + "User=shop", "/etc/tmpfiles.d/a.conf": "'d' '/tank/shop' '0700' 'shop' -"}},
	{"a folder without an owner", "", source{"shop": newShop + "User=shop", "/etc/tmpfiles.d/a.conf": "d /tank/shop 0700"}},
	{"a compiled-in folder", "full 1 → 2", source{"full": "ExecStart=<full-{1|2}>/bin/d"}},
	{"a local database", bumped, source{"shop": newShop + afterDB}},
	{"a remote database", bumped, source{"shop": newShop + "Environment=U=postgres://db/shop"}},
	{"secret settings", bumped, source{"shop": newShop + "EnvironmentFile=/run/keys/shop"}},
	{"no data", "", source{"shop": newShop + "WorkingDirectory=/tmp\nReadWritePaths=/var/log/shop"}},
	{"nginx", "", source{"nginx": nginx, "<nginx.conf>": "root /var/www/site;"}},
	{"an exporter", "", source{"postgres-exporter": "ExecStart=<postgres_exporter-{1|2}>/bin/e\n" + afterDB}},
	{"the base system", "", source{"dhcpcd": state + "ExecStart=<dhcpcd-{9|10}>/bin/dhcpcd"}},

	{"a setting", "", source{"shop": state + sameShop + "Environment=A={good|typo}"}},
	{"a library", "", source{"shop": state + sameShop, "<shop-1.0>/bin/shop": "\x00<libxml2-{2.1|2.2}>"}},
	{"its PATH", "", source{"shop": state + sameShop + "Environment=PATH=<ffmpeg-{6|7}>/bin"}},
	{"tools", "", script(state, "<coreutils-{9.1|9.2}>/bin/mkdir a\n<python3-{3.12|3.13}>/bin/python <shop-1.0>/a.py")},
	{"a downgrade", "shop 2 → 1", source{"shop": state + "ExecStart=<shop-{2|1}>/bin/shop"}},
	{"a script", "odoo 17 → 18 (shop)", script(state, "exec <odoo-{17|18}>/bin/odoo")},
	{"a program from the PATH", "odoo 17 → 18 (shop)", script(state+"Environment=PATH=<odoo-{17|18}>/bin\n", "exec server")},
	{"a migration from the PATH", "dbmate 1 → 2 (shop)", script(state+"Environment=PATH=<dbmate-{1|2}>/bin\n", "dbmate up; <shop-1.0>/bin/shop")},
	{"a wrapper with a version", "odoo 17 → 18 (shop)", source{"shop": state + sameShop, "<shop-1.0>/bin/shop": "#!/bin/sh\nexec <odoo-{17|18}>/bin/odoo"}},
	{"a Python environment", bumped, source{"uwsgi-shop": state + "ExecStart=<python3-3.13-env>/bin/uwsgi", "<python3-3.13-env>/lib": "<python3.1{2|3}-shop-{1.0|1.1}>"}},
	{"a library in it", "", source{"shop": state + "ExecStart=<python3-3.13-env>/bin/uwsgi", "<python3-3.13-env>/lib": "<python3.1{2|3}-shop-1.0> <python3.13-six-{1|2}>"}},
	{"a plugin", "gis 1 → 2 (shop)", source{"shop": state + "ExecStart=<shop-and-plugins-1>/bin/s", "<shop-and-plugins-1>/lib": "<shop-1> <gis-{1|2}>"}},
	{"a first plugin", "", source{"shop": state + "ExecStart=<shop{|-and-plugins}-1>/bin/s", "<shop-and-plugins-1>/lib": "<shop-1> <gis-1>"}},
	{"a fork", "redis 7 → valkey 8", source{"redis": state + "ExecStart=<{redis-7|valkey-8}>/bin/server"}},
	{"a binary without a version", "shop #", source{"shop": state + "ExecStart=<shop>/bin/shop", "<shop>/bin/shop": "\x00"}},
	{"a script without a version", "", script(state, "echo {a|b}")},
	{"a source tree", "source # (shop)", source{"shop": state + "WorkingDirectory=<source>", "<source>/app.py": "serve()"}},
	{"a source file in a folder", "site # (shop)", source{"shop": state + "ExecStart=<python3-3.13>/bin/python <site>/app.py", "<site>/app.py": "serve()"}},
	{"settings in Python", "", source{"shop": state + "Environment=C=<settings.py>", "<settings.py>": "a = {1|2}"}},
	{"a program in an environment", "odoo 17 → 18 (shop)", source{"shop": state + "ExecStart=<python3-3.13-env>/bin/serve", "<python3-3.13-env>/lib": "<odoo-{17|18}>"}},
	{"a flag that looks like a volume", "", source{"shop": "DynamicUser=yes\nExecStart=<shop-{1.0|1.1}>/bin/shop -v 3"}},
	{"a package without a name", "", source{"shop": state + sameShop, "<shop-1.0>/bin/shop": "\x00<_-{1.0|1.1}>"}},
	{"a folder of settings", "", source{"shop": state + "WorkingDirectory=<settings>", "<settings>/app.ini": "a = 1"}},
	{"a command that doesn't exist", "", source{"shop": state + "ExecStart=<scripts>/bin/typo"}},
	{"a library of a program with another name", "", source{"shop": state + "ExecStart=<odoo-17>/bin/odoo", "<odoo-17>/bin/odoo": "\x00<libxml2-{2.1|2.2}>"}},
	{"two programs with the same versions", "blog 1.0 → 1.1, " + bumped, source{"blog": state + "ExecStart=<blog-{1.0|1.1}>/bin/blog", "shop": state + newShop}},
	{"two versions of one program", bumped + ", shop 1.0 → 2.0", source{"shop": state + newShop, "shop-beta": state + "ExecStart=<shop-{1.0|2.0}>/bin/shop"}},
	{"several services of one program", bumped, source{"backup": state + newShop, "shop": state + newShop, "shop-setup": state + newShop}},
	{"a PHP application", bumped, source{"phpfpm-shop": pool, "nginx": nginx, "<nginx.conf>": "root <shop-{1.0|1.1}>;"}},
	{"a pool with another name", bumped + " (phpfpm-www)", source{"phpfpm-www": pool, "nginx": nginx, "<nginx.conf>": "root <shop-{1.0|1.1}>/public;"}},
	{"PHP itself", "", source{"phpfpm-shop": pool, "nginx": nginx, "<nginx.conf>": "root <shop-1.0>;"}},

	{"new code under one version", "shop 0.1.0#", source{"shop": state + "ExecStart=<shop-0.1.0#{a|b}>/bin/shop"}},
	{"new code with another name", "api 0.1.0# (shop)", source{"shop": state + "ExecStart=<api-0.1.0#{a|b}>/bin/api"}},
	{"new code in its PATH", "shop 0.1.0#", script(state+"Environment=PATH=<shop-0.1.0#{a|b}>/bin\n", "exec shop")},
	{"new code behind a wrapper", "shop-unwrapped 0.1.0#", source{"shop": state + "ExecStart=<shop-0.1.0#{a|b}>/bin/shop", "<shop-0.1.0#{a|b}>/bin/shop": "#!/bin/sh\nexec <shop-unwrapped-0.1.0#{a|b}>/bin/shop"}},
	{"new code in one file", "shop 0.1.0#", source{"shop": state + "ExecStart=/bin/sh <shop-0.1.0#{a|b}>", "<shop-0.1.0#{a|b}>": "migrate"}},
	{"new code without data", "", source{"shop": "ExecStart=<shop-0.1.0#{a|b}>/bin/shop"}},
	{"the same code", "", source{"shop": state + "ExecStart=<shop-0.1.0#a>/bin/shop"}},
	{"a rebuild of its own code", "", source{"shop": state + "ExecStart=<shop-0.1.0#{a|b}>/bin/shop", "<shop-0.1.0#{a|b}>/bin/shop": "\x00<openssl-3.5>"}},
	{"new code of a helper", "", source{"shop": state + sameShop + "ExecStartPre=<notify-0.1.0#{a|b}>/bin/notify"}},
	{"settings with a version", "", source{"shop": state + "ExecStart=<shop-1.0#a>/bin/shop -c <shop-site-1.0#{a|b}>", "<shop-site-1.0#{a|b}>": "port = {1|2}"}},
	{"a folder of settings with a version", "", source{"shop": state + sameShop + "Environment=C=<shop-1.0-config#{a|b}>"}},
	{"settings with a number", "", source{"shop": state + sameShop + "Environment=C=<shop-acl-0#{a|b}>"}},

	{"a script for a shell", "odoo 17 → 18 (shop)", unmarked("<bash-5.3>/bin/bash -euo pipefail <start>")},
	{"a script without a first line", "odoo 17 → 18 (shop)", unmarked("-<start> serve")},
	{"a script that a shell sources", "odoo 17 → 18 (shop)", unmarked("/bin/sh -c '. <start>'")},
	{"a file that only names a program", "", unmarked("<shop-1.0>/bin/shop --config <start>")},

	{"a new service", "", source{"{|shop}": state + sameShop}},
	{"a new service on old files", "shop 1.0 (the new service shop may use existing data)", source{"{|shop}": "StateDirectory=full\n" + sameShop}},
	{"a new service on an old database", "", source{"{|shop}": sameShop + afterDB, "postgresql": postgres}},
	{"a new service in place of one with data", "shop 1.0 (the new service shop may use existing data)", source{"{|shop}": sameShop + afterDB, "{mart|}": "ExecStart=<mart-3>/bin/mart\n" + afterDB}},
	{"a new service in place of one without", "", source{"{|shop}": sameShop + afterDB, "{mart|}": "ExecStart=<mart-3>/bin/mart"}},
	{"a new service with a new database", "", source{"{|shop}": sameShop + afterDB, "{|postgresql}": postgres}},
	{"a new service with SQLite", "", source{"{|shop}": state + sameShop + "Environment=DB_TYPE=sqlite3"}},
	{"an unmasked service on old files", "shop 1.0 (the new service shop may use existing data)", source{"/etc/systemd/system/shop.service": "{|[Service]\nStateDirectory=full\n" + sameShop + "}"}},
	{"a renamed service", "", source{"shop{|-web}": "StateDirectory=full\n" + sameShop}},
	{"a renamed and upgraded one", bumped, source{"shop{|-web}": "EnvironmentFile=/run/a\n" + newShop}},
	{"a removed service", "", source{"{shop|}": state + sameShop}},

	{"a user's service", bumped, source{"/etc/systemd/user/shop.service": "[Service]\n" + state + newShop}},
	{"one without data", "", source{"/etc/systemd/user/shop.service": "[Service]\n" + newShop}},
	{"a NixOS container", bumped, container("shop.service", state+newShop)},
	{"a setting in it", "", container("shop.service", state+sameShop+"Environment=A={1|2}")},
	{"a new service in it", "", container("shop.{target|service}", state+sameShop)},
	{"a new service on its old files", "shop 1.0 (the new service container@a/shop may use existing data)", container("shop.{target|service}", "StateDirectory=full\n"+sameShop)},
	{"an image", "r:5000/shop 1 → 2", script("", "exec podman \\\n run \\\n -d -e 'A=b\nc' -v shop:/d --rm --pull missing r:5000/shop:{1|2} serve")},
	{"its settings", "", script("", "<podman-{4|5}>/bin/podman run -v shop:/d -p {80|81}:80 --memory {1g|2g} shop:1 {a|b}")},
	{"an image after an option with =", "shop 1 → 2", script(state, "docker run --name=shop shop:{1|2}")},
	{"an image with digests", "r:5000/shop 1 → 2", script(state, "docker run r:5000/shop:{1@sha256:aaaaaaaaa|2@sha256:bbbbbbbbb}")},
	{"another digest under the same tag", "shop 1#", script(state, "docker run shop:1@sha256:{aaaaaaaaa|bbbbbbbbb}")},
	{"a digest without a tag", "shop latest#aaaaaaa → latest#bbbbbbb", script(state, "docker run shop@sha256:{aaaaaaaaa|bbbbbbbbb}")},
	{"the same digest", "", script(state, "docker run shop:1@sha256:aaaaaaaaa {a|b}")},
	{"an image without data", "", script("", "docker run --rm -v /etc/localtime:/etc/localtime shop:{1|2}")},
	{"data in its second volume", "shop 1 → 2", script("", "docker run -v /etc/localtime:/etc/localtime -v shop:/d shop:{1|2}")},
	{"a tag in a variable", "shop 1 → 2", script("Environment=TAG={1|2}\n", `docker -H unix:///a run -v /tank:/d "shop:$TAG"`)},
	{"an image from the store", "shop.tar # (shop)", script(state, "docker load -i <shop.tar>\ndocker run shop")},
	{"Compose", "shop 1 → 2", source{"shop": "ExecStart=docker compose -f <a.yml> up", "<a.yml>": "  image: shop:{1|2}"}},
	{"Quadlet", "shop 1 → 2", source{"/etc/containers/systemd/shop.container": "[Container]\nVolume=shop:/d\nImage=shop:{1|2}"}},
}

var hashes = regexp.MustCompile(`#\w+ → [\d.]*#\w+`)

func TestFind(t *testing.T) {
	for _, c := range cases {
		if got := hashes.ReplaceAllString(List(c.source.upgrades(t)), "#"); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestEditsOfSettingsNeitherMakeNorHideAnUpgrade(t *testing.T) {
	random := rand.New(rand.NewPCG(1, tooltest.Seed(t)))
	edits := []string{"Environment=PORT={1|2}", "{|ExecStartPre=<jq-1.7>/bin/jq}", "{Restart=always|}", "Environment=C=<site-{1|2}.conf>", "{|RuntimeDirectory=a}"}
	for range 200 {
		c, edited := cases[random.IntN(len(cases))], source{}
		edit := edits[random.IntN(len(edits))] + "\n" + edits[random.IntN(len(edits))] + "\n"
		for file, text := range c.source {
			edited[file] = text
			if !strings.ContainsAny(file, "</") {
				edited[file] = edit + text
			}
		}
		if got := hashes.ReplaceAllString(List(edited.upgrades(t)), "#"); got != c.want {
			t.Fatalf("%s with %q: got %q, want %q", c.name, edit, got, c.want)
		}
	}
}

func TestMajorVersions(t *testing.T) {
	for versions, want := range map[string]bool{"{16.4|17.0}": true, "{16.4|16.10}": false, "{1.9|19.0}": true, "{1a2b|3c4d}": false} {
		if got := (source{"shop": state + "ExecStart=<shop-" + versions + ">/bin/shop"}).upgrades(t); len(got) != 1 || got[0].Major != want {
			t.Errorf("%s: got %#v", versions, got)
		}
	}
}

func TestOrderOfVersions(t *testing.T) {
	const older, newer, unordered = "older", "newer", "unordered"
	for versions, want := range map[string]string{
		"{1.10|1.9}": older, "{1.9|1.10}": newer, "{10.2p1|9.9p2}": older, "{2.0-rc1|2.0}": unordered, "{16.4|16}": unordered, "{9f3c|1a2b}": unordered,
		"{0-unstable-2026-05-02|0-unstable-2026-04-30}": older, "{2026-01-09|2026-01-10}": newer,
	} {
		u := (source{"shop": state + "ExecStart=<shop-" + versions + ">/bin/shop"}).upgrades(t)[0]
		if u.Downgrade != (want == older) || u.MayDowngrade() != (want != newer) {
			t.Errorf("%s: got %#v, want %s", versions, u, want)
		}
	}
}

func TestAContainersFoldersAreLookedUpOnTheHost(t *testing.T) {
	got := Find(nil, container("shop.service", state+sameShop).read(t, "$2"))
	if len(got) != 1 || !slices.Contains(got[0].Folders, "/var/lib/nixos-containers/a/var/lib/shop") || slices.Contains(got[0].Folders, "/var/lib/shop") {
		t.Errorf("got %#v", got)
	}
}

func TestMissingAnswersAreNoGoodNews(t *testing.T) {
	if Confirm([]Candidate{{Folders: []string{"/empty", "/hangs"}}}, map[string]bool{"/empty": false}) == nil {
		t.Error("a folder without an answer counts as empty")
	}
	m := memory.Source{"shop": strings.Repeat("#", files.MostBundle)}.Build("$1")
	if readFrom(t, m).CheckUnits() == nil {
		t.Error("a unit is unread, but there is no error")
	}
	clear(m.Texts)
	if readFrom(t, m).CheckUnits() == nil {
		t.Error("the units are missing, but there is no error")
	}
}

type counting struct {
	memory.Store
	reads int
}

func (c *counting) Read(ctx context.Context, paths []string, most int64) ([]files.Content, error) {
	c.reads++
	return c.Store.Read(ctx, paths, most)
}

func TestSystemsAndContainersShareTheirExchanges(t *testing.T) {
	s := container("shop.service", state+newShop)
	before, after := memory.Source(s).Build("$1"), memory.Source(s).Build("$2")
	after.Add(before)
	store := &counting{Store: after}
	r := system.NewReader(system.Wanted{})
	systems, err := r.Systems, r.Read(t.Context(), store, before.Toplevel, after.Toplevel)
	if got := List(Confirm(Find(systems[before.Toplevel], systems[after.Toplevel]), nil)); err != nil || got != bumped || store.reads != 3 {
		t.Errorf("got %q, %v after %d reads; want one each for folders, units and commands", got, err, store.reads)
	}
}
