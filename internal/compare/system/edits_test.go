package system

import "testing"

func TestEdits(t *testing.T) {
	for name, tt := range map[string]struct {
		unit   string
		source source
		want   bool
	}{
		"a setting":          {"shop.service", source{"shop": "ExecStart=/bin/shop {a|b}"}, true},
		"its program":        {"shop.service", source{"shop": "ExecStart=<shop-{1|2}.0>/bin/shop"}, true},
		"its file in /etc":   {"shop.service", source{"shop": "ExecStart=/bin/shop -c /etc/shop", "/etc/shop": "cache {1|0}"}, true},
		"its template":       {"shop@eu.service", source{"shop@": "ExecStart=/bin/shop {a|b}"}, true},
		"a mount":            {"srv-data.mount", source{"shop": "ExecStart=/bin/shop", "/etc/fstab": "/dev/{a|b} /srv/data ext4 defaults 0 2"}, true},
		"another unit":       {"shop.service", source{"shop": "ExecStart=/bin/shop", "db": "ExecStart=/bin/db {a|b}"}, false},
		"another file":       {"shop.service", source{"shop": "ExecStart=/bin/shop", "/etc/motd": "{a|b}"}, false},
		"a unit of run time": {"run-1.service", source{"shop": "ExecStart=/bin/shop {a|b}"}, false},
	} {
		if got := Edits(tt.source.read(t, "$1"), tt.source.read(t, "$2"), tt.unit); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
		if got := Keeps(tt.source.read(t, "$1"), tt.source.read(t, "$2"), tt.unit); got != (!tt.want && tt.unit == "shop.service") {
			t.Errorf("%s: it is kept: %t", name, got)
		}
	}
}
