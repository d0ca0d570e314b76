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
