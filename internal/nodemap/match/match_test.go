package match

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestIs(t *testing.T) {
	for _, tt := range []struct{ want, found, differs string }{
		{`"a"`, `"a"`, ""},
		{`1`, `1.0`, ""},
		{`{"a":1,"b":[true,null]}`, `{"b":[true,null],"a":1}`, ""},
		{`"a"`, `"b"`, "b (expected a)"},
		{`"1"`, `1`, `1 (expected "1")`},
		{`"1"`, `"2"`, `2 (expected 1)`},
		{`"1"`, `""`, `"" (expected "1")`},
		{`null`, `false`, "false (expected null)"},
		{`[]`, `["a b","c"]`, "a b, c (expected none)"},
		{`true`, `"a\nb"`, `"a\nb" (expected true)`},
		{`{"exists":false}`, `{"exists":true}`, "exists: true (expected false)"},
		{`{}`, `{"a\n  next  b":1}`, `"a\n  next  b" not expected`},
		{`{"a":{"b":1,"c":2,"d":1.0}}`, `{"a":{"b":2,"d":1,"e":0}}`, "a.b: 2 (expected 1); no a.c; a.e not expected"},
	} {
		p, err := Is(json.RawMessage(tt.want))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := p.Differs(json.RawMessage(tt.found)); Join(got) != tt.differs || err != nil {
			t.Errorf("%s is %s: %q, %v; want %q", tt.found, tt.want, got, err, tt.differs)
		}
	}
}

func TestChange(t *testing.T) {
	for want, d := range map[string]Difference{
		"mode: 0600 → 0644":   {"mode", "0600", "0644"},
		"1 → 2":               {"", "1", "2"},
		"no shell":            {At: "shell"},
		"target not expected": {At: "target", From: "/etc/shadow"},
	} {
		if got := d.Change(); got != want {
			t.Errorf("%+v: %q; want %q", d, got, want)
		}
	}
}

const alice = `{"name":"alice","groups":["docker","users"],"uid":1000}`

func TestLike(t *testing.T) {
	for _, tt := range []struct{ schema, found, differs string }{
		{`{"properties":{"groups":{"contains":{"const":"users"}}}}`, alice, ""},
		{`{"properties":{"groups":{"contains":{"const":"wheel"}}}}`, alice, "groups: docker, users (expected one that is wheel)"},
		{`{"properties":{"uid":{"minimum":2000},"name":{"enum":["bob","eve"]}}}`, alice, "name: alice (expected one of bob, eve); uid: 1000 (expected at least 2000)"},
		{`{"properties":{"name":{"pattern":"^b"}}}`, alice, "name: alice (expected a match of ^b)"},
		{`{"properties":{"a/b %~":{"const":1}}}`, `{"a/b %~":2}`, "a/b %~: 2 (expected 1)"},
		{`{"not":{"required":["name"]}}`, alice, alice2 + ` (expected not {"required":["name"]})`},
		{`{"anyOf":[{"const":1},{"const":2}]}`, `3`, `3 (expected {"anyOf":[{"const":1},{"const":2}]})`},
		{`{"type":["string","null"]}`, `3`, `3 (expected the type null or string)`},
		{`{"properties":{"x":{"format":"ipv4"}}}`, `{"x":"1.2.3"}`, `x: 1.2.3 (expected the format ipv4)`},
		{`{"additionalProperties":false,"properties":{"x":true}}`, `{"x":1,"y":2}`, `y not expected`},
		{`false`, `1`, `1 (expected none)`},
		// What the draft lets pass.
		{`{"properties":{"shell":{}}}`, alice, "no shell"},
		{`{"properties":{"shell":false}}`, alice, ""},
		{`{"properties":{"groups":{"contains":{"const":"wheel"}}}}`, `{"groups":null}`, "groups: null (expected the type array)"},
		{`{"properties":{"a":{}}}`, `"text"`, "text (expected the type object)"},
		{`{"minimum":1}`, `"2"`, `"2" (expected the type number)`},
		{`{"items":{"properties":{"a":{"const":1}}}}`, `[{"a":1},{}]`, "no 1.a"},
	} {
		p, err := Like(json.RawMessage(tt.schema))
		if err != nil {
			t.Errorf("%s: %v", tt.schema, err)
			continue
		}
		if got, err := p.Differs(json.RawMessage(tt.found)); Join(got) != tt.differs || err != nil {
			t.Errorf("%s like %s:\ngot  %q, %v\nwant %q", tt.found, tt.schema, got, err, tt.differs)
		}
	}
}

const alice2 = `{"groups":["docker","users"],"name":"alice","uid":1000}`

func TestSchema(t *testing.T) {
	p, err := Schema(json.RawMessage(`{"properties":{"shell":{"type":"string"}}}`))
	if err != nil {
		t.Fatal(err)
	}
	for found, want := range map[string]string{alice: "", `{"shell":1}`: "shell: 1 (expected the type string)"} {
		if got, err := p.Differs(json.RawMessage(found)); Join(got) != want || err != nil {
			t.Errorf("%s: %q, %v", found, got, err)
		}
	}
}

func TestBadSchema(t *testing.T) {
	for schema, want := range map[string]string{
		`{`:                                    "not JSON",
		`{"properties":{"a":{"contians":{}}}}`: `properties.a.contians is not a keyword of JSON Schema; did you mean "contains"?`,
		`{"anyOf":[{},{"is":1}]}`:              "anyOf[1].is is not a keyword",
		`{"type":"strnig"}`:                    "not a JSON Schema",
		`{"$ref":"file:///etc/passwd"}`:        "not a JSON Schema",
		`{"pattern":"("}`:                      "not a JSON Schema",
		`3`:                                    "not a JSON Schema",
	} {
		for name, make := range map[string]func(json.RawMessage) (*Pattern, error){"Like": Like, "Schema": Schema} {
			if _, err := make(json.RawMessage(schema)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s(%s): %v; want %s", name, schema, err, want)
			}
		}
	}
}
