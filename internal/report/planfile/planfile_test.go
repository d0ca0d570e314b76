package planfile

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

const system = "/nix/store/00000000000000000000000000000001-nixos-system-web1-26.05"

var made = time.Date(2026, 11, 30, 10, 0, 0, 0, time.UTC)

func some() Plan {
	return Plan{
		Program: "0.1.0", Created: made, ClientConfig: "abc",
		Source: Source{Ref: ".#nodes", Dir: "/fleet", Whole: true},
		Nodes: []Node{
			{Node: nodemap.Node{Name: "web1", Host: "10.0.0.2", Toplevel: storepath.MustParse(system),
				SSH: nodemap.SSH{User: "root", HostKey: "ssh-ed25519 AAAA", Options: []string{"Port=2222", "ProxyJump=a<b>&c"}}},
				Planned: report.Planned{Node: "web1", Wanted: system, Actions: []verdict.Action{verdict.ActCopy}, Now: &report.PlannedHost{Identity: host.Identity{BootID: "b", MachineID: "m"}}}},
			{Node: nodemap.Node{Name: "web2"}, Planned: report.Planned{Node: "web2", Verdict: verdict.EvalFailed, Reason: message.Of("error: no «such» thing")}},
		},
	}
}

func encoded(t testing.TB, p Plan) string {
	t.Helper()
	text, err := Encode(p)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestRoundTrip(t *testing.T) {
	text := encoded(t, some())
	got, err := Decode([]byte(text), made.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(some(), got, wholeTexts); diff != "" {
		t.Errorf("plan (-want +got):\n%s", diff)
	}
	// Another layout is no other plan.
	for _, indent := range []string{"", "\t"} {
		again := strings.ReplaceAll(text, "\n", "\n"+indent)
		if _, err := Decode([]byte(again), made); err != nil {
			t.Errorf("indented by %q: %v", indent, err)
		}
	}
}

// Steps are in a plan as they are in the map, and a step that would now do something else is a change.
func TestSteps(t *testing.T) {
	p, text := some(), ""
	n := &p.Nodes[0].Node
	n.Before = []nodemap.Step{
		{Name: "a", Why: "because", Run: nodemap.Command{Words: []string{"x", "y z"}}, Undo: nodemap.Command{Script: "u"}, Timeout: nodemap.Duration(90 * time.Second),
			Place: nodemap.Place{On: "deployer", Programs: []string{system}}, When: &nodemap.Check{Port: 80}},
		{Name: "b", Put: &nodemap.Put{Path: "/p", Text: nodemap.Plain(text), Mode: "0600"}, Always: true},
	}
	n.After = []nodemap.Step{{Name: "c", GoBack: true, Check: &nodemap.Check{Fact: "f", Args: map[string]string{"A": "b"}, Is: json.RawMessage(`{"x":[1,null]}`)}}}
	n.Facts = map[string]nodemap.Fact{"f": {Run: nodemap.Command{Script: "s"}, Args: []string{"A"}, Schema: json.RawMessage(`{"type":"object"}`)}}
	db := nodemap.Source{Age: "/nix/store/db.age", Secret: "db"}
	n.Before = append(n.Before, nodemap.Step{Name: "m: d", Module: "m", Run: nodemap.Command{Script: "s"}, Stdin: nodemap.Text{{Text: "a"}, {Secret: &db}}})
	n.Secrets = map[string]nodemap.Secret{"copy": {Source: db, Owner: "x", Group: "y", Mode: "0440", Restart: []string{"a.service"}, Module: "m"}}
	n.Modules = []nodemap.Module{{Name: "m", Version: "1", Config: json.RawMessage(`{"a":"\u003c"}`)}}
	n.Needs = []nodemap.Need{{Path: storepath.MustParse(system), DrvPath: storepath.MustParse(system + ".drv"), Output: "out"}}
	got, err := Decode([]byte(encoded(t, p)), made)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(p, got, wholeTexts); diff != "" {
		t.Errorf("plan (-want +got):\n%s", diff)
	}
	now := Now{Nodes: []nodemap.Node{*n, p.Nodes[1].Node}, ClientConfig: "abc"}
	// The file writes < as \u003c.
	got.Nodes[0].After[0].Check.Is, now.Nodes[0].After = json.RawMessage(`"\u003c"`), slices.Clone(n.After)
	now.Nodes[0].After[0].Check = &nodemap.Check{Fact: "f", Args: map[string]string{"A": "b"}, Is: json.RawMessage(`"<"`)}
	if changes := got.Changes(now); changes != nil {
		t.Errorf("changes without a change: %q", changes)
	}
	now.Nodes[0].After = []nodemap.Step{{Name: "c", Run: nodemap.Command{Script: "other"}}}
	now.Nodes[0].Secrets = map[string]nodemap.Secret{"copy": {Source: nodemap.Source{Age: "/nix/store/new.age", Secret: "db"}}}
	now.Nodes[0].Modules = nil
	if diff := cmp.Diff([]string{"node web1: after has changed", "node web1: secrets has changed", "node web1: modules has changed"}, got.Changes(now)); diff != "" {
		t.Errorf("changes (-want +got):\n%s", diff)
	}
}

// forged is a plan file of another system than the program would plan, with the right sum.
func forged(t *testing.T, toplevel string) string {
	t.Helper()
	body, err := json.Marshal(some())
	if err != nil {
		t.Fatal(err)
	}
	body = bytes.ReplaceAll(body, []byte(system), []byte(toplevel))
	text, err := json.Marshal(envelope{kind, version, sum(body), body})
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestDecodeRefuses(t *testing.T) {
	with := func(change func(*Plan)) string {
		p := some()
		change(&p)
		return encoded(t, p)
	}
	good := encoded(t, some())
	for _, tt := range []struct{ name, text, want string }{
		{"nothing", "", "ends early"},
		{"no JSON", "hello", "not a plan of deploy-ssh"},
		{"cut", good[:len(good)/2], "ends early"},
		{"two", good + good, "something follows"},
		{"foreign", `{"format_version":"1.2","terraform_version":"1.9.0","planned_values":{}}`, "not a plan of deploy-ssh"},
		{"a list", `[]`, "not a plan of deploy-ssh"},
		{"newer", strings.Replace(good, `"version": 5`, `"version": 6`, 1), "newer deploy-ssh"},
		{"another version's form", strings.Replace(good, `"version": 5`, `"version": 1`, 1), "content is invalid"},
		{"no version", strings.Replace(good, `"version": 5`, `"version": 0`, 1), "no deploy-ssh writes"},
		{"edited", strings.Replace(good, "10.0.0.2", "10.0.0.3", 1), "changed after it was made"},
		{"another system", strings.ReplaceAll(good, "000001-nixos", "000002-nixos"), "changed after it was made"},
		{"no sum", strings.Replace(good, `"sha256"`, `"sha"`, 1), "changed after it was made"},
		{"no content", `{"kind":"deploy-ssh plan","version":2,"sha256":"x"}`, "changed after it was made"},
		{"no node", with(func(p *Plan) { p.Nodes = nil }), "has no node"},
		{"twice", with(func(p *Plan) { p.Nodes[1] = p.Nodes[0] }), "twice"},
		{"a name that selects more", with(func(p *Plan) { p.Nodes[0].Name, p.Nodes[0].Planned.Node = "web*", "web*" }), "not a node's name"},
		{"a name that says it of another", with(func(p *Plan) { p.Nodes[0].Name = "web9" }), "another node"},
		{"a system that was not planned", with(func(p *Plan) { p.Nodes[0].Toplevel = storepath.MustParse(system + "2") }), "another node or system"},
		{"no store path", forged(t, "/etc"), "not a store path"},
		{"a path for a shell", forged(t, system+"';reboot'"), "not a store path"},
		{"old", with(func(p *Plan) { p.Created = made.Add(-8 * 24 * time.Hour) }), "7 days ago"},
		{"of tomorrow", with(func(p *Plan) { p.Created = made.Add(24 * time.Hour) }), "future"},
	} {
		if _, err := Decode([]byte(tt.text), made); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: error %v, want one with %q", tt.name, err, tt.want)
		}
	}
}

// Whatever is read is a plan that could have been made, and is the same when it is
// written and read again. The content gets the sum that it needs.
func FuzzDecode(f *testing.F) {
	body, err := json.Marshal(some())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(encoded(f, some()), string(body))
	f.Add("", `{"nodes":[{"name":"a","planned":{"node":"a"}}],"created":"2026-11-30T10:00:00Z"}`)
	f.Fuzz(func(t *testing.T, text, content string) {
		if body, err := canonical([]byte(content)); err == nil {
			text = `{"kind":"deploy-ssh plan","version":2,"sha256":"` + sum(body) + `","plan":` + content + `}`
		}
		p, err := Decode([]byte(text), made)
		if err != nil {
			return
		}
		again, err := Decode([]byte(encoded(t, p)), made)
		if err != nil {
			t.Fatalf("%q is read, and not again: %v", text, err)
		}
		if first, second := encoded(t, p), encoded(t, again); first != second {
			t.Errorf("read again it is another:\n%s\n%s", first, second)
		}
	})
}

func TestChanges(t *testing.T) {
	was := some()
	web1, web2 := was.Nodes[0].Node, was.Nodes[1].Node
	// The map is read again without its systems.
	web1.Toplevel, web1.Tags = storepath.Path{}, []string{"new"}
	with := func(change func(*nodemap.Node)) nodemap.Node {
		n := web1
		change(&n)
		return n
	}
	part := some()
	part.Source.Whole = false
	for _, tt := range []struct {
		name string
		plan Plan
		now  Now
		want []string
	}{
		{"nothing", was, Now{[]nodemap.Node{web1, web2}, nil, "abc"}, nil},
		{"options", was, Now{[]nodemap.Node{with(func(n *nodemap.Node) { n.SSH.Options = []string{"Port=22"} }), web2}, nil, "abc"},
			[]string{`node web1: options is "Port=22", and was "Port=2222, ProxyJump=a<b>&c"`}},
		{"host and user", was, Now{[]nodemap.Node{with(func(n *nodemap.Node) { n.Host, n.SSH.User = "h", "" }), web2}, nil, "abc"},
			[]string{`node web1: host is "h", and was "10.0.0.2"`, `node web1: user is not set, and was "root"`}},
		{"a pin less", was, Now{[]nodemap.Node{with(func(n *nodemap.Node) { n.SSH.HostKey = "" }), web2}, nil, "abc"},
			[]string{`node web1: hostKey is not set, and was "ssh-ed25519 AAAA"`}},
		{"elevation", was, Now{[]nodemap.Node{with(func(n *nodemap.Node) { n.Elevate = nodemap.Elevation{{Program: "sudo"}} }), web2}, nil, "abc"},
			[]string{`node web1: elevate is "sudo", and was not set`}},
		{"expect, ignoreUnits, key", was, Now{[]nodemap.Node{with(func(n *nodemap.Node) {
			n.Expect, n.IgnoreUnits, n.SSH.Key = nodemap.Expect{MachineID: "m", HostName: "n"}, []string{"u"}, "/k"
		}), web2}, nil, "abc"},
			[]string{`node web1: key is "/k", and was not set`, `node web1: expect.machineId is "m", and was not set`, `node web1: expect.hostName is "n", and was not set`, `node web1: ignoreUnits is "u", and was not set`}},
		{"another list that reads alike", was, Now{[]nodemap.Node{with(func(n *nodemap.Node) { n.SSH.Options = []string{"Port=2222, ProxyJump=a<b>&c"} }), web2}, nil, "abc"},
			[]string{`node web1: options is "Port=2222, ProxyJump=a<b>&c", and was "Port=2222, ProxyJump=a<b>&c"`}},
		{"an empty list for none", was, Now{[]nodemap.Node{with(func(n *nodemap.Node) { n.IgnoreUnits = []string{} }), web2}, nil, "abc"}, nil},
		{"a node gone", was, Now{[]nodemap.Node{web1}, nil, "abc"}, []string{"node web2 is gone"}},
		{"a node more", was, Now{[]nodemap.Node{web1, web2}, []string{"web3"}, "abc"}, []string{"new: web3"}},
		{"a node more, beside a part", part, Now{[]nodemap.Node{web1, web2}, []string{"web3"}, "abc"}, nil},
		{"the order", was, Now{[]nodemap.Node{web2, web1}, nil, "abc"}, []string{"the nodes' order is web2, web1, and was web1, web2"}},
		{"the client configuration", was, Now{[]nodemap.Node{web1, web2}, nil, ""}, []string{"the ssh client configuration has changed"}},
	} {
		if diff := cmp.Diff(tt.want, tt.plan.Changes(tt.now)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

// Every setting of a node is compared, also one that is new.
func TestEverySettingIsCompared(t *testing.T) {
	// These select the node or are results of an evaluation, or are empty once settings are complete.
	left := []string{"name", "tags", "selected", "toplevel", "drvPath", "system", "ssh.host", "needs", "profiles", "noNixOS", "noSystem"}
	var walk func(path string, at func(*nodemap.Node) reflect.Value)
	walk = func(path string, at func(*nodemap.Node) reflect.Value) {
		of := at(&nodemap.Node{}).Type()
		for i := range of.NumField() {
			name := path + nodemap.FieldName(of.Field(i))
			field := func(n *nodemap.Node) reflect.Value { return at(n).Field(i) }
			if slices.Contains(left, name) || strings.HasSuffix(name, "-") {
				continue
			}
			now := nodemap.Node{}
			switch v := field(&now); v.Kind() {
			case reflect.Struct:
				walk(name+".", field)
				continue
			case reflect.Slice:
				v.Set(reflect.MakeSlice(v.Type(), 1, 1))
				if v.Index(0).Kind() == reflect.String {
					v.Index(0).SetString("x")
				}
			case reflect.Map:
				v.Set(reflect.MakeMap(v.Type()))
				v.SetMapIndex(reflect.ValueOf("x"), reflect.Zero(v.Type().Elem()))
			case reflect.String:
				v.SetString("x")
			case reflect.Pointer: // false and 0 differ from no value
				v.Set(reflect.New(v.Type().Elem()))
			case reflect.Bool:
				v.SetBool(true)
			default:
				v.SetInt(1)
			}
			if got := differences(nodemap.Node{}, now); len(got) != 1 {
				t.Errorf("%s: got %q", name, got)
			}
		}
	}
	walk("", func(n *nodemap.Node) reflect.Value { return reflect.ValueOf(n).Elem() })
}

// A plan file has the whole text of a reason, and not its parts.
var wholeTexts = cmp.Transformer("whole", message.Text.Whole)
