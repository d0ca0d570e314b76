package system

import (
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

const (
	state = "StateDirectory=shop\n"
	shop  = "ExecStart=<shop-1.0>/bin/shop\n"
	moved = "shop: /srv/a to /srv/b"
)

func settings(text string) source {
	return source{"shop": "ExecStart=<shop-1.0>/bin/shop -c <shop.conf>", "<shop.conf>": text}
}

func script(name, unit, text string) source {
	file := "<unit-script-" + name + "-start>/bin/" + name + "-start"
	return source{name: unit + "ExecStart=" + file, file: "#!/bin/sh\n" + text}
}

func docker(root, volume string) source {
	s := script("shop", "", "docker run -v "+volume+":/x shop:1")
	s["docker"], s["<daemon.json>"] = "ExecStart=<moby-28.0>/bin/dockerd --config-file=<daemon.json>", `"data-root": "`+root+`"`
	return s
}

func container(flags, unit string) source {
	return source{
		"container@box":                                      "EnvironmentFile=-/etc/nixos-containers/%i.conf",
		"/etc/nixos-containers/box.conf":                     "SYSTEM_PATH=<nixos-system-box>\nEXTRA_NSPAWN_FLAGS=\"" + flags + "\"",
		"<nixos-system-box>/etc/systemd/system/shop.service": unit,
	}
}

func withUsers(s source) source {
	s["/activate"] = "perl <users-groups.json>"
	s["<users-groups.json>"] = `{"users":[{"name":"ann","home":"/home/ann"},{"name":"shop","home":"/var/lib/{shop|store}"}]}`
	return s
}

// In want, a question mark follows a move that is not certain.
var moveCases = []struct {
	name, want string
	source     source
}{
	{"a state folder", "shop: /var/lib/a to /var/lib/b", source{"shop": "StateDirectory={a|b} {a|b}/inner"}},
	{"an argument", moved, source{"shop": "ExecStart=/bin/shop --storage.tsdb.path=/srv/{a|b}/"}},
	{"a script", moved, script("shop", "", "exec shop \\\n --datadir '/srv/{a|b}'")},
	{"JSON", moved, settings(`{"log":{"path":"/srv/{c|d}"},"database":{"path":"/srv/{a|b}"}}`)},
	{"INI", moved, settings("[log]\npath = /srv/{c|d}\n[storage]\npath = /srv/{a|b}")},
	{"a list in YAML", moved, settings("dataDirs:\n  - /srv/{a|b}")},
	{"a URL", "shop: /srv/a.db to /srv/b.db", settings("x = sqlite:///srv/{a|b}.db\ndata = https://{a|b}/data")},
	{"a path with spaces", "shop: /srv/a to /srv/my disk/b", settings(`data = "/srv/{a|my disk/b}"`)},
	{"settings that name others", moved, source{"shop": "X-Restart-Triggers=<triggers>", "<triggers>": "<my.cnf>", "<my.cnf>": "datadir=/srv/{a|b}"}},
	{"a file in /etc", moved, source{"shop": "ExecStart=/bin/shop -c /etc/shop", "/etc/shop": "state /srv/{a|b}"}},
	{"its user's home", "shop: /var/lib/shop to /var/lib/store", withUsers(source{"shop": "User=shop"})},
	{"the home of a PHP pool's user", "shop: /var/lib/shop to /var/lib/store", withUsers(source{"shop": "ExecStart=<php-8.4>/bin/php-fpm -y <pool>", "<pool>": "user = shop\n"})},
	{"the state folder stays", "shop: /var/lib/shop to /srv/b", source{"shop": state + "Environment=SHOP_DIR={/var/lib/shop|/srv/b}"}},
	{"the state folder goes", "shop: /var/lib/shop to /srv/b", source{"shop": "{" + state + "|}ReadWritePaths={/var/lib/shop|/srv/b}"}},
	{"it is named in another way", "shop: /var/lib/shop to /srv/b", source{"shop": "{" + state + "|Environment=HOME=/srv/b}"}},
	{"only a part of it had the data", "shop: /var/lib/shop/a to /srv/b", source{"shop": "{" + state + "|}Environment=DATA={/var/lib/shop/a|/srv/b}"}},
	{"a first setting", "shop: /var/lib/shop to /srv/b", settings("{|data-root=/srv/b}")},
	{"back to the default", "shop: /srv/b to /var/lib/shop", settings("{data-root=/srv/b|}")},
	{"a first setting with the default", "", settings("{|data-root=/var/lib/shop}")},
	{"a second state folder", "", source{"shop": state + "{|StateDirectory=b}"}},
	{"a narrower permission", "shop: /var/lib/shop to /var/lib/shop/a?", source{"shop": state + "ReadWritePaths=/var/lib/shop{|/a}"}},
	{"a folder without a word for data", moved + "?", settings("music /srv/{a|b}")},
	{"an argument after a setting for data", moved + "?", source{"shop": "ExecStart=<shop-1.0>/bin/shop /srv/{a|b}\nWorkingDirectory=/srv/shop"}},
	{"logs", "", source{"shop": "ReadWritePaths=/var/lib/{a|b}\nEnvironment=LOG_DIR=/var/lib/{a|b}"}},
	{"a password", "", settings("db_password_file = /var/lib/{a|b}")},
	{"a comment", "", settings("# data = /srv/{a|b}")},
	{"to memory, on purpose", "", settings("data = {/srv/a|/run/a}")},
	{"what a backup reads", "", source{"backup": "ExecStart=/bin/save /var/lib/{a|b}"}},
	{"the service moves it", "shop: /var/lib/a to /var/lib/b?", script("shop", "StateDirectory={a|b}\n", "{|mv /var/lib/a/* .}")},
	{"a colon in its name", "shop: /srv/cam:01 to /srv/cam:02", source{"shop": "Environment=DATA_DIR=/srv/cam:{01|02}"}},
	{"a comma in its name", "shop: /srv/a,b to /srv/a, c", settings(`data = "/srv/a,{b| c}"`)},
	{"a list of folders", moved, settings("data = /srv/c,/srv/{a|b}:/srv/d")},
	{"options behind a folder", "", settings("data = /srv/a,size={1|2}")},
	{"a part leaves its own folder", "shop: /var/lib/shop/a to /srv/b", source{"shop": state + "Environment=CALENDARS={/var/lib/shop/a|/srv/b}"}},
	{"that is known by its name", "shop: /var/lib/shop/a to /srv/b", settings("calendars = {/var/lib/shop/a|/srv/b}")},
	{"a part moves within it", "shop: /var/lib/shop/a to /var/lib/shop/b?", source{"shop": state + "Environment=CALENDARS=/var/lib/shop/{a|b}"}},
	{"a part of another's folder", "shop: /var/lib/other/a to /srv/b?", source{"shop": state + "Environment=CALENDARS={/var/lib/other/a|/srv/b}"}},
	{"a part with a disposable name", "shop: /var/lib/shop/logs to /srv/b?", source{"shop": state + "Environment=A={/var/lib/shop/logs|/srv/b}"}},
	{"a part with a disposable key", "shop: /var/lib/shop/a to /srv/b?", source{"shop": state + "Environment=WATCH_DIR={/var/lib/shop/a|/srv/b}"}},
	{"a hash of its settings", "", source{"shop": "StateDirectory=shop/{1f0c3e5a7b9d2c4e6f80|9a8b7c6d5e4f30211203}"}},

	{"an instance", "shop@eu: /var/lib/a/eu to /var/lib/b/eu", source{"shop@": "StateDirectory={a|b}/%i", "all": "Wants=shop@eu.service"}},
	{"a template without known instances", "shop@: /var/lib/a to /var/lib/b", source{"shop@": "StateDirectory={a|b}/%i"}},
	{"a user's service", "user/shop: /home/ann/.local/state/a to /home/ann/.local/state/b", withUsers(source{
		"/etc/systemd/user/shop.service": "ConditionUser=ann\nStateDirectory={a|b}",
	})},
	{"in a NixOS container", "container@box/shop: /var/lib/nixos-containers/box/srv/a to /var/lib/nixos-containers/box/srv/b", container("", "Environment=DATA=/srv/{a|b}")},
	{"its bind mount", "container@box: /srv/a to /srv/b", container(" --bind=/srv/{a|b}:/var/lib", state)},
	{"its first bind mount", "container@box/shop: /var/lib/nixos-containers/box/var/lib/shop to /srv/b", container("{| --bind=/srv/b:/var/lib/shop}", state)},
	{"a volume", moved, script("shop", "", "podman run \\\n '-v' '/srv/{a|b}:/config' -e DATA=/config shop:1")},
	{"a volume as a mount", moved, script("shop", "", "docker run --mount type=bind,source=/srv/{a|b},target=/x shop:1")},
	{"a named volume", "shop: /var/lib/docker/volumes/a/_data to /var/lib/docker/volumes/b/_data", script("shop", "", "docker run -v {a|b}:/x shop:1")},
	{"a named volume in another data-root", "shop: /d/volumes/a/_data to /d/volumes/b/_data", docker("/d", "{a|b}")},
	{"a volume that goes with the data-root", "docker: /d to /e", docker("/{d|e}", "a")},
	{"another volume and data-root", "docker: /d to /e, shop: /d/volumes/a/_data to /e/volumes/b/_data", docker("/{d|e}", "{a|b}")},
	{"a volume of Compose", moved, source{"shop": "ExecStart=docker compose -f <a.yml> up", "<a.yml>": "image: shop:1\nvolumes:\n  - /srv/{a|b}:/x"}},
	{"a volume of Quadlet", moved, source{"/etc/containers/systemd/shop.container": "Image=shop:1\nVolume=/srv/{a|b}:/x:Z"}},
	{"a volume that it only reads", "shop: /srv/a to /srv/b?", script("shop", "", "podman run -v /srv/{a|b}:/x:ro shop:1")},
	{"a volume for a cache", "", script("shop", "", "podman run -v /srv/{a|b}:/cache shop:1")},

	{"renamed", "b: /var/lib/a to /var/lib/b", script("{a|b}", "StateDirectory={a|b}\n", "exec <shop-{1.0|1.1}>/bin/shop {|--new}")},
	{"renamed, without a package", "b: /var/lib/a to /var/lib/b", script("{a|b}", "StateDirectory={a|b}\n", "exec /opt/shop /var/lib/{a|b}")},
	{"renamed, with the same folder", "", script("{a|b}", state, "exec <shop-1.0>/bin/shop")},
	{"another program", "", script("{a|b}", "StateDirectory={a|b}\n", "exec <{shop|blog}-1.0>/bin/start")},
	{"another script", "", script("{a|b}", "StateDirectory={a|b}\n", "exec /opt/{shop|blog}")},
	{"a renamed container", "b: /srv/a to /srv/b", script("{a|b}", "", "podman run -v /srv/{a|b}:/x shop:{1|2}")},
	{"another image", "", script("{a|b}", "", "podman run -v /srv/{a|b}:/x {shop|blog}:1")},
	{"a renamed NixOS container", "container@b/shop: /var/lib/nixos-containers/a/var/lib/shop to /var/lib/nixos-containers/b/var/lib/shop", source{
		"container@{a|b}": "ExecStart=/bin/nspawn <nixos-system-box>", "<nixos-system-box>/etc/systemd/system/shop.service": state + shop,
	}},
	{"another NixOS container", "", source{
		"container@{a|b}": "ExecStart=/bin/nspawn <nixos-system-box> --bind=/srv/{a|b}:/data",
		"<nixos-system-box>/etc/systemd/system/app.service": state + "ExecStart=<{shop|blog}-1.0>/bin/start",
	}},
	{"another domain", "", source{"acme-{a|b}": "StateDirectory=acme/{a|b}\n" + shop}},
	{"a second one beside it", "", source{"a": "StateDirectory=a\n" + shop, "{|b}": "StateDirectory=b\n" + shop}},
}

func (s source) moves(t *testing.T, from, to string, lines ...MoveLine) string {
	var all []string
	for _, m := range Moves(s.read(t, from), s.read(t, to), lines...) {
		text := m.Service.Name + ": " + m.From + " to " + m.To
		if !m.Certain {
			text += "?"
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func TestMoves(t *testing.T) {
	for _, c := range moveCases {
		if got := c.source.moves(t, "$1", "$2"); got != c.want {
			t.Errorf("%s: expected %q, got %q", c.name, c.want, got)
		}
		if got := c.source.moves(t, "$2", "$2"); got != "" {
			t.Errorf("%s: without a change, got %q", c.name, got)
		}
	}
}

func TestOtherEditsNeitherMakeNorHideAMove(t *testing.T) {
	random := rand.New(rand.NewPCG(1, tooltest.Seed(t)))
	edits := []string{"Environment=PORT={1|2}", "{Restart=always|}", "EnvironmentFile=/var/lib/{c|d}", "{|RuntimeDirectory=a}", "ReadWritePaths=/var/log/{a|b}"}
	for range 200 {
		c, edit := moveCases[random.IntN(len(moveCases))], edits[random.IntN(len(edits))]
		edited := maps.Clone(c.source)
		for file, text := range edited {
			if !strings.ContainsAny(file, "</") {
				edited[file] = edit + "\n" + text
			}
		}
		if got := edited.moves(t, "$1", "$2"); got != c.want {
			t.Fatalf("%s with %q: expected %q, got %q", c.name, edit, c.want, got)
		}
	}
}

func TestAClusterMovesAlone(t *testing.T) {
	s := container("", "StateDirectory={postgresql postgresql/15|}\nEnvironment=\"PGDATA={/var/lib/postgresql/15|/srv/pg}\"")
	got := Moves(s.read(t, "$1"), s.read(t, "$2"))
	if len(got) != 1 || !got[0].IsCluster || got[0].To != "/var/lib/nixos-containers/box/srv/pg" {
		t.Errorf("got %+v", got)
	}
}
