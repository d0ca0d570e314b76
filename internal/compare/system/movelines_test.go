package system

import (
	"strings"
	"testing"
)

var shopLine = MoveLine{Units: []string{"shop.service"}, From: "/srv/a", To: "/srv/b"}

func TestALineMakesDataOfItsFolders(t *testing.T) {
	const back = "shop: /srv/b to /srv/a"
	for name, tt := range map[string]struct {
		want   string
		source source
	}{
		"no word for data":           {moved, settings("music /srv/{a|b}")},
		"back again":                 {back, settings("music /srv/{b|a}")},
		"a key for downloads":        {moved, settings("download_dir /srv/{a|b}")},
		"only a file in it":          {"shop: /srv/a/x to /srv/b/x", settings("music /srv/{a|b}/x")},
		"on to a third folder":       {"shop: /srv/b to /srv/c", settings("cache /srv/{b|c}")},
		"the old one is a default":   {moved, settings("{|music /srv/b}")},
		"back to that default":       {back, settings("{music /srv/b|}")},
		"the new one is a default":   {moved, settings("{music /srv/a|}")},
		"the old one is still named": {moved, settings("x /srv/a\n{|music /srv/b}")},
		"renamed":                    {"store: /srv/a to /srv/b", source{"{shop|store}": "ExecStart=/bin/{x|y}\nEnvironment=MUSIC=/srv/{a|b}"}},
		"a finished move":            {"", settings("music /srv/b\nport {1|2}")},
		"a script removes the rest":  {"", settings("music /srv/b\n{|rm /srv/a}")},
		"only its logs move":         {"", settings("music /srv/b\nlog_dir {/srv/b|/srv/c}")},
		"a narrower permission":      {"shop: /srv/b to /srv/b/x?", source{"shop": "Environment=MUSIC=/srv/b\nReadWritePaths=/srv/b{|/x}"}},
		"another service":            {"web: /srv/a to /srv/b?", source{"web": "Environment=MUSIC=/srv/{a|b}"}},
		"the service is removed":     {"", source{"{shop|blog}": "ExecStart=/bin/{x /srv/b|y}"}},
	} {
		if got := tt.source.moves(t, "$1", "$2", shopLine); got != tt.want {
			t.Errorf("%s: expected %q, got %q", name, tt.want, got)
		}
	}
}

func TestServicesThatALineWouldNotStop(t *testing.T) {
	const writes, folder = "ReadWritePaths=/var/lib/shop\n", "/etc/systemd/system/"
	for name, tt := range map[string]struct {
		want   string
		source source
	}{
		"the same state folder":      {"till.service", source{"till": state}},
		"a part of it":               {"till.service", source{"till": "StateDirectory=shop/till"}},
		"a permission":               {"till.service", source{"till": writes}},
		"a setting for data":         {"till.service", source{"till": "ExecStart=/bin/till --data-dir /var/lib/shop"}},
		"the shop's own setting":     {"till.service", source{"till": "Environment=ORDERS=/var/lib/shop"}},
		"it writes when it stops":    {"till.service", source{"till": "ExecStop=/bin/sh -c 'echo x >>/var/lib/shop/x'"}},
		"a container":                {"till.service", script("till", "", "podman run -v /var/lib/shop:/x till:1")},
		"a NixOS container":          {"container@box.service", container(" --bind=/var/lib/shop:/x", "")},
		"it only wants the shop":     {"till.service", source{"till": state + "Wants=shop.service\nAfter=shop.service"}},
		"the shop requires it":       {"till.service", source{"till": state, folder + "shop.service.requires/till.service": ""}},
		"it requires the shop":       {"", source{"till": state + "Requires=shop.service"}},
		"by a link":                  {"", source{"till": state, folder + "till.service.requires/shop.service": ""}},
		"it needs the shop's socket": {"", source{"till": state + "Requires=shop.socket", folder + "shop.socket": "ListenStream=1"}},
		"by way of a target":         {"", source{"till": state + "PartOf=all.target", folder + "all.target": "BindsTo=shop.service"}},
		"a backup":                   {"", source{"shop-backup": "Environment=ORDERS=/var/lib/shop"}},
		"a backup by another name":   {"", source{"nightly": "ExecStart=/bin/tar -cf /srv/x.tar /var/lib/shop"}},
		"it has the shop's home":     {"", source{"report": "User=shop", "/activate": "<users-groups.json>", "<users-groups.json>": `{"users":[{"name":"shop","home":"/var/lib/shop"}]}`}},
		"it may not write there":     {"", source{"report": "ProtectSystem=strict\nEnvironment=DATA=/var/lib/shop"}},
		"a volume that it reads":     {"", script("till", "", "podman run -v /var/lib/shop:/x:ro -e DATA=/var/lib/shop till:1")},
		"a folder beside it":         {"", source{"till": "StateDirectory=shop2"}},
	} {
		tt.source["shop"] = state + "Environment=ORDERS=/var/lib/shop\n" + shop
		line := MoveLine{Units: []string{"shop.service"}, From: "/var/lib/shop", To: "/srv/b"}
		if got := strings.Join(line.Unstopped(tt.source.read(t, "$1")), " "); got != tt.want {
			t.Errorf("%s: expected %q, got %q", name, tt.want, got)
		}
	}
}
