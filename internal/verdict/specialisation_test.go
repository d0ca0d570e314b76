package verdict

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestChoose(t *testing.T) {
	ask := func(name string) *string { return &name }
	has, none := map[string]string{"on tour": "/new-tour"}, map[string]string{}
	says := func(got, want string) bool { return strings.Contains(got, want) && (got == "") == (want == "") }
	for _, tt := range []struct {
		name, running         string
		wish                  Wish
		system, note, refusal string
	}{
		{"plain", "/old", Wish{Offered: has}, "/new", "", ""},
		{"asked", "/old", Wish{Offered: has, Asked: ask("on tour")}, "/new-tour", "", ""},
		{"kept", "/tour", Wish{Offered: has}, "/new-tour", "keeps", ""},
		{"left", "/tour", Wish{Offered: has, Asked: ask("")}, "/new", "no longer", ""},
		{"not built", "/old", Wish{Asked: ask("x")}, "/new/specialisation/x", "", ""},
		{"misspelt", "/old", Wish{Offered: has, Asked: ask("ontour")}, "", "", `did you mean "on tour"`},
		{"a path", "/old", Wish{Offered: has, Asked: ask("..")}, "", "", "no specialisation"},
		{"gone", "/tour", Wish{Offered: none}, "", "", "--no-specialisation"},
		{"rollback to before it", "/tour", Wish{Offered: none, Rollback: true}, "/new", "base system", ""},
		{"rollback within it", "/tour", Wish{Offered: has, Rollback: true}, "/new-tour", "keeps", ""},
		{"another name for the same system", "/tour", Wish{Offered: map[string]string{"away": "/tour"}, Asked: ask("away")}, "/tour", "", ""},
		{"rollback, asked", "/tour", Wish{Offered: none, Rollback: true, Asked: ask("x")}, "", "", "it has none"},
		{"entered by a failure", "/tour\nbaseline /old /tour", Wish{Offered: has}, "/new", "no longer", ""},
		{"left by a failure", "/bad\nbaseline /tour /bad", Wish{Offered: has}, "/new-tour", "keeps", ""},
	} {
		h, err := host.Parse([]byte("profile /old\nspecialisation /old /tour on tour\nrunning " + tt.running + "\nobserved yes\n"))
		if err != nil {
			t.Fatal(err)
		}
		tt.wish.Base = "/new"
		if got := Choose(tt.wish, h); tt.refusal == "" && got.System != tt.system || !says(got.Note, tt.note) || !says(textOf(got.Missing), tt.refusal) {
			t.Errorf("%s: %+v", tt.name, got)
		}
	}
}

func TestSpecialisationRunsAndBaseBoots(t *testing.T) {
	for _, tt := range []struct {
		runs, boots string
		want        Verdict
	}{{"/special", "/base", Switched}, {"/base", "/base", Superseded}, {"/special", "/special", Unfinalized}} {
		h := host.Host{Valid: true, Loader: "grub"}
		h.Running, h.Profile, h.BootEntry = tt.runs, "/base", tt.boots
		got, differences := Accomplished(Aim{System: "/base", Variant: "/special", Runs: true, Boots: true}, &h), Differences("/special", "/base", h)
		if got.Verdict != tt.want || (len(differences) == 0) != (tt.want == Switched) {
			t.Errorf("%+v: %+v, %v", tt, got, differences)
		}
	}
}
