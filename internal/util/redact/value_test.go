package redact

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"
)

type kind string

type record struct {
	Node    string          `json:"node"`
	Verdict kind            `json:"verdict"`
	Time    time.Time       `json:"time"`
	Seconds float64         `json:"seconds"`
	Path    *string         `json:"path"`
	Notes   []string        `json:"notes"`
	By      map[string]any  `json:"by"`
	Value   any             `json:"value"`
	Raw     json.RawMessage `json:"raw"`
	hidden  string
}

// A weak password changes nothing that programs read, and the record that was given stays as it is.
func TestIn(t *testing.T) {
	path := "/nix/store/0123456789abcdfghijklmnpqrsvwxyz-nixos-system-web-25.11"
	r := record{
		Node: "web", Verdict: "switched", Time: time.Unix(1234, 0).UTC(), Seconds: 1234, Path: &path, Notes: []string{"web was nixos", "PIN 1234"},
		By: map[string]any{"nixos": []any{"x", nil, true}}, Value: json.RawMessage(`{"a":[1234,12345,"say \"nixos\""]}`), Raw: json.RawMessage(`{"b": 1}`), hidden: "x",
	}
	before, _ := json.Marshal(r)
	got, err := json.Marshal(In(NewRedactor(New("nixos"), New("web"), New("1234"), New("switched")), r, map[string]bool{"web": true}))
	want := `{"node":"web","verdict":"switched","time":"1970-01-01T00:20:34Z","seconds":1234,"path":"` + path + `","notes":["xxxxx was xxxxx","PIN xxxxx"],` +
		`"by":{"xxxxx":["x",null,true]},"value":{"a":["xxxxx",12345,"say \"xxxxx\""]},"raw":{"b":1}}`
	if err != nil || string(got) != want {
		t.Errorf("got  %s\nwant %s\n%v", got, want, err)
	}
	if after, _ := json.Marshal(r); string(after) != string(before) {
		t.Errorf("the record has changed: %s", after)
	}
	In(Redactor{}, (*record)(nil), nil)
	In[any](Redactor{}, nil, nil)
}

func TestInKeepsTheShapeOfAValue(t *testing.T) {
	r, original := NewRedactor(New("hunter2")), "hunter2"
	for _, tt := range []struct {
		name        string
		value, want any
	}{
		{"no list", []string(nil), []string(nil)},
		{"no map", map[string]string(nil), map[string]string(nil)},
		{"a pointer", &original, new(Mark)},
		{"a command in the store", "/nix/store/x-curl -u hunter2", "/nix/store/x-curl -u " + Mark},
		{"a line after a store path", "/nix/store/x\nhunter2", "/nix/store/x\n" + Mark},
		{"JSON without a secret", json.RawMessage(`{"b": 1, "a": 2}`), json.RawMessage(`{"b": 1, "a": 2}`)},
		{"a secret as a key", json.RawMessage(`{"hunter2":1}`), json.RawMessage(`{"xxxxx":1}`)},
		{"JSON that is cut off", json.RawMessage(`["hunter2`), json.RawMessage(`"xxxxx"`)},
	} {
		if got := In(r, tt.value, nil); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %#v, want %#v", tt.name, got, tt.want)
		}
	}
	if original != "hunter2" {
		t.Error("the original has changed")
	}
}

func BenchmarkIn(b *testing.B) {
	redactor, r := NewRedactor(manySecrets()...), record{Node: "web", Notes: []string{"copying path '/nix/store/0123456789abcdfghijklmnpqrsvwxyz-x' from 'https://cache.example.org'"}}
	for b.Loop() {
		In(redactor, r, nil)
	}
}
