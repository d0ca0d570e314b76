package bulk

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

const shown = `Package: libdbus-1-3
Version: 1:2.1-1~deb13u1
Installed-Size: 2
Architecture: amd64
Pre-Depends: single (>= 1)
Depends: perl:any | other, single

Package: libdbus-1-3
Version: 1:2.0-1

Package: single
Version: 1

Package: single
Version: 1

Package: perl
Version: 6
Installed-Size: 2
Depends: libdbus-1-3

Package: perl
Version: 5
`

func TestPairsBecomeStorePaths(t *testing.T) {
	names, all := []string{"gone", "single", "libdbus-1-3", "perl"}, versions(shown, "/debs")
	if _, newer := choose(names, all, 2048); len(newer) != 1 {
		t.Errorf("took %v, want only the first pair", newer)
	}
	older, newer := choose(names, all, 2049)
	if len(newer) != 2 {
		t.Fatalf("took %v, want both pairs", newer)
	}
	got := []string{older[0].storeName(), newer[0].storeName(), newer[0].File}
	want := []string{"libdbus_1_3-2.0.1", "libdbus_1_3-2.1.1.deb13u1", "/debs/libdbus-1-3_1%3a2.1-1~deb13u1_amd64.deb"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(map[string][]string{"libdbus-1-3": {"perl"}, "perl": {}}, references(newer)); diff != "" {
		t.Errorf("references without the cycle:\n%s", diff)
	}
}

func TestPointReleases(t *testing.T) {
	for _, tt := range []struct {
		old, fresh string
		want       bool
	}{
		{"3.3.8-2", "3.3.14-0+deb13u1", true},
		{"1:10.0p1-7+deb13u2", "1:10.0p1-7+deb13u4", true},
		{"2.52.6-1", "2.54.5-1", false},
		{"2.5-1", "2.52-1", false},
		{"1:257-1", "1:258-1", false},
	} {
		if got := len(PointReleases([]Package{{Version: tt.old}}, []Package{{Version: tt.fresh}})) == 1; got != tt.want {
			t.Errorf("%s → %s: a point release: %t, want %t", tt.old, tt.fresh, got, tt.want)
		}
	}
}
