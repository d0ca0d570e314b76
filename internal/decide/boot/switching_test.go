package boot

import "testing"

func TestWhatPreventsASwitch(t *testing.T) {
	const newInit = "the init interface changes (2 -> 3), which needs a reboot"
	inhibitors := func(object string) Compatibility { return Compatibility{Inhibitors: object} }
	for name, tt := range map[string]struct {
		from, to Compatibility
		noCheck  bool
		want     string
	}{
		"nothing is known":                 {},
		"the same":                         {from: Compatibility{"2", `{"a":"x"}`}, to: Compatibility{"2", `{"a":"x"}`}},
		"another interface":                {from: Compatibility{"2", `{"a":"x"}`}, to: Compatibility{"3", `{"a":"y"}`}, want: newInit},
		"--no-check doesn't skip that":     {from: Compatibility{"2", ""}, to: Compatibility{"3", ""}, noCheck: true, want: newInit},
		"the new system is not built yet":  {from: Compatibility{"2", `{"a":"x"}`}},
		"the running interface is unknown": {to: Compatibility{"2", `{"a":"x"}`}},
		"one inhibitor": {from: inhibitors(`{"a":"x"}`), to: inhibitors(`{"a":"y"}`),
			want: "critical components change (a: x -> y), which needs a reboot"},
		"two of three": {from: inhibitors(`{"c":"1","b":"1","a":"1"}`), to: inhibitors(`{"c":"3","b":"1","a":"2"}`),
			want: "critical components change (a: 1 -> 2, c: 1 -> 3), which needs a reboot"},
		"--no-check skips them": {from: inhibitors(`{"a":"x"}`), to: inhibitors(`{"a":"y"}`), noCheck: true},
		"a new key":             {from: inhibitors(`{}`), to: inhibitors(`{"a":"y"}`)},
		"a key that is gone":    {from: inhibitors(`{"a":"x"}`), to: inhibitors(`{}`)},
		"an old value that only the host can compare": {from: inhibitors(`{"a":1}`), to: inhibitors(`{"a":"1"}`)},
		"or a new one": {from: inhibitors(`{"a":"1"}`), to: inhibitors(`{"a":1}`)},
		"another form": {from: inhibitors(`["a"]`), to: inhibitors(`["b"]`)},
	} {
		got := obstacleBetween(tt.from, tt.to, tt.noCheck)
		if got.String() != tt.want || got.Exists() != (tt.want != "") {
			t.Errorf("%s: got %+v, which reads %q", name, got, got)
		}
	}
}
