package upgrade

import "testing"

func TestRebuildIsNotCalledADowngrade(t *testing.T) {
	lower := Upgrade{Service: "db", Program: "db", Before: "17", After: "16"}
	rebuilt := Upgrade{Service: "app", Program: "app", Before: "1.0#rm0swy5", After: "1.0#fmjhlsr"}
	for want, got := range map[string]string{
		"downgrades db 17 → 16":                                                                Downgrading("s", []Upgrade{lower}),
		"restore an earlier build of app 1.0#rm0swy5 → 1.0#fmjhlsr":                            Downgrading("", []Upgrade{rebuilt}),
		"downgraded db 17 → 16 and restored an earlier build of app 1.0#rm0swy5 → 1.0#fmjhlsr": Downgrading("d", []string{rebuilt.String(), lower.String()}),
	} {
		if got != want {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
}

func TestWhatHostsRememberCanBeRead(t *testing.T) {
	for _, u := range []Upgrade{
		{Service: "shop", Program: "shop", Before: "2.3", After: "1.7", Major: true, Downgrade: true},
		{Service: "container@a/db", Program: "docker.io/mariadb", Before: "11.8", After: "11.4", Downgrade: true},
	} {
		if got, ok := Parse(u.String()); !ok || got != u {
			t.Errorf("expected %+v, got %+v", u, got)
		}
	}
	if got, ok := Parse(Upgrade{Service: "shop", Program: "shop", After: "1.7"}.String()); ok {
		t.Errorf("a new service has no two versions, got %+v", got)
	}
}
