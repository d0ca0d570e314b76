package question

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

func own(script string, more ...func(*nodemap.Fact)) nodemap.Fact {
	f := nodemap.Fact{Run: nodemap.Command{Script: script}}
	for _, change := range more {
		change(&f)
	}
	return f
}

func schema(text string) func(*nodemap.Fact) {
	return func(f *nodemap.Fact) { f.Schema = json.RawMessage(text) }
}

func confidential(f *nodemap.Fact) { f.Secret = true }

func arg(name string) func(*nodemap.Fact) {
	return func(f *nodemap.Fact) { f.Args = append(f.Args, name) }
}

func TestOwnFacts(t *testing.T) {
	a, _ := asker(t, "sh")
	tests := []struct {
		name  string
		fact  nodemap.Fact
		args  map[string]string
		value string
		err   string
	}{
		{"text", own("echo one; echo two"), nil, `"one\ntwo"`, ""},
		{"version", own("echo 1.10"), nil, `"1.10"`, ""},
		{"json", own(`echo '{"a": 1}'`), nil, `{"a": 1}`, ""},
		{"number", own("echo 5", schema(`{"type":"integer"}`)), nil, `5`, ""},
		{"empty", own("true"), nil, `""`, ""},
		{"bytes", own(`printf 'a\377"'`), nil, `"a�\""`, ""},
		{"args", own(`printf '%s' "$who"`, arg("who")), map[string]string{"who": "it's\n$(x)\xff"}, `"it's\n$(x)�"`, ""},
		{"lacking", own(`true`, arg("who")), nil, ``, "lacking: the fact lacking needs the argument who"},
		{"surplus", own(`true`, arg("who")), map[string]string{"who": "a", "why": "b"}, ``, `surplus who=a why=b: the fact surplus has no argument why; did you mean "who"?`},
		{"garbage", own("echo no pools", schema(`{"type":"object"}`)), nil, ``, `garbage: it prints no JSON: "no pools"`},
		{"wrong", own("echo 5", schema(`{"type":"object"}`)), nil, ``, `wrong: its answer doesn't match its schema: 5 (expected the type object)`},
		{"failed", own("echo oh >&2; exit 3"), nil, ``, `failed: exit status 3: oh`},
		{"pipe", own("zpool-x list | cat"), nil, ``, `pipe: it can't run: `},
		{"complaint", own("ls /nowhere | cat"), nil, ``, `complaint: it printed no answer: ls: `},
		{"secret", own("echo hunter2", confidential), nil, `"hunter2"`, ""},
		{"broken", own("echo hunter2; echo hunter2 >&2; exit 1", confidential), nil, ``, "broken: no answer (exit status 1); its output is hidden, because the fact is secret"},
		{"unlike", own("echo hunter2", confidential, schema(`{}`)), nil, ``, "unlike: no answer (exit status 0); its output is hidden, because the fact is secret"},
	}
	a.Node.Facts = map[string]nodemap.Fact{}
	var wanted []facts.Wanted
	for _, tt := range tests {
		a.Node.Facts[tt.name] = tt.fact
		wanted = append(wanted, facts.Wanted{Name: tt.name, Args: tt.args})
	}
	values, err := a.Facts(t.Context(), append(wanted, facts.Wanted{Name: "memry"}))
	if err != nil {
		t.Fatal(err)
	}
	for i, tt := range tests {
		v := values[i]
		said := ""
		if v.Err != nil {
			said = v.Err.Error()
		}
		if string(v.Value) != tt.value || !strings.HasPrefix(said, tt.err) || (said == "") != (tt.err == "") || v.Secret != tt.fact.Secret {
			t.Errorf("%s: %s, %v, %v; want %s, %s", tt.name, v.Value, v.Secret, v.Err, tt.value, tt.err)
		}
	}
	if err := values[len(tests)].Err; err == nil || !strings.HasPrefix(err.Error(), `memry: there is no fact "memry"; did you mean "memory"?`) {
		t.Errorf("an unknown fact: %v", err)
	}
}

func TestWhatACheckPrintsIsAQuote(t *testing.T) {
	a, _ := asker(t, "sh")
	a.Node.Facts = map[string]nodemap.Fact{
		"fails":    own("echo hunter2 >&2; exit 1"),
		"complain": own("echo hunter2 >&2"),
		"text":     own("echo hunter2", schema(`{"type":"object"}`)),
		"unlike":   own(`echo '"hunter2"'`, schema(`{"type":"object"}`)),
		"lacking":  own("echo hunter2 >&2; exit 127"),
		"killed":   own("echo hunter2 >&2; kill -9 $$"),
		"late":     own("echo hunter2 >&2; sleep 60", func(f *nodemap.Fact) { f.Timeout = nodemap.Duration(2 * time.Second) }),
	}
	var checks []nodemap.Check
	for name := range a.Node.Facts {
		checks = append(checks, nodemap.Check{Fact: name, Is: json.RawMessage(`1`)})
	}
	answers, err := a.Ask(t.Context(), checks)
	if err != nil {
		t.Fatal(err)
	}
	for i, answer := range answers {
		text := message.Of(answer.Err)
		public := text.Public()
		if !strings.Contains(text.Whole(), "hunter2") || strings.Contains(public, "hunter2") || !strings.Contains(public, checks[i].Fact) {
			t.Errorf("%s: got %q, and in public %q", checks[i].Fact, text.Whole(), public)
		}
	}
}

func TestFactChecks(t *testing.T) {
	a, _ := asker(t, "sh")
	a.Node.Facts = map[string]nodemap.Fact{
		"pools": own(`echo '["tank"]'`), "key": own("echo hunter2", confidential),
	}
	is := func(fact, value string) nodemap.Check { return nodemap.Check{Fact: fact, Is: json.RawMessage(value)} }
	matches := func(fact, schema string) nodemap.Check {
		return nodemap.Check{Fact: fact, Matches: json.RawMessage(schema)}
	}
	for _, tt := range []struct {
		check nodemap.Check
		want  string
	}{
		{is("pools", `["tank"]`), "true as expected <nil>"},
		{matches("pools", `{"contains":{"const":"home"}}`), "false tank (expected one that is home) <nil>"},
		{matches("pools", `{"contians":{}}`), `false  pools: contians is not a keyword of JSON Schema; did you mean "contains"?`},
		{nodemap.Check{Fact: "pools"}, "false  pools: it has neither `equals` nor `matches`"},
		{is("key", `"hunter2"`), "true as expected <nil>"},
		{is("key", `"hunter3"`), "false not as expected; the fact is secret <nil>"},
		{nodemap.Check{Fact: "user", Args: map[string]string{"name": "root"}, Matches: json.RawMessage(`{"properties":{"uid":{"const":0},"shel":{}}}`)}, "false no shel <nil>"},
	} {
		got, err := a.Ask(t.Context(), []nodemap.Check{tt.check})
		if err != nil {
			t.Fatal(err)
		}
		if text := fmt.Sprint(got[0].Holds, " ", got[0].Saw, " ", got[0].Err); text != tt.want {
			t.Errorf("got %s; want %s", text, tt.want)
		}
	}
}

// The facts about files are right whatever a file is called.
func TestFileFact(t *testing.T) {
	dir := t.TempDir()
	odd := filepath.Join(dir, "it's \"a\"\n\xff file\n")
	link := filepath.Join(dir, "link")
	dangling := filepath.Join(dir, "dangling")
	for _, err := range []error{
		os.WriteFile(odd, []byte("hello\n"), 0o600), os.Symlink(odd, link), os.Symlink("nowhere\n", dangling),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	const file = `"type":"file","size":6,"mode":"0600"`
	const digest = `"sha256":"5891b5b522d5df086d0ff0b110fbd9d21bb4fc7163af34d08286a2e846f6be03"`
	quoted, err := json.Marshal(odd)
	if err != nil {
		t.Fatal(err)
	}
	a, _ := asker(t, "sh")
	var wanted []facts.Wanted
	var parts [][]string
	for path, want := range map[string][]string{
		odd: {file, digest}, link: {file, digest, `"target":` + string(quoted)},
		dangling: {`"exists":false`, `"target":"nowhere\n"`}, filepath.Join(odd, "below"): {`{"exists":false}`},
		dir: {`"type":"directory"`},
	} {
		wanted, parts = append(wanted, facts.Wanted{Name: "file", Args: map[string]string{"path": path}}), append(parts, want)
	}
	values, err := a.Facts(t.Context(), wanted)
	if err != nil {
		t.Fatal(err)
	}
	for i, value := range values {
		for _, part := range parts[i] {
			if !strings.Contains(string(value.Value), part) {
				t.Errorf("%s: %s, %v; want %s", wanted[i], value.Value, value.Err, part)
			}
		}
	}
}

func TestImpliedBy(t *testing.T) {
	a, _ := asker(t, "sh")
	dir := t.TempDir()
	text := "hello\n"
	source, path := filepath.Join(dir, "source"), filepath.Join(dir, "there")
	if err := os.WriteFile(source, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	uid, gid := fmt.Sprint(os.Getuid()), fmt.Sprint(os.Getgid())
	put := nodemap.Put{Path: path, Text: nodemap.Plain(text), Owner: uid, Group: gid}
	from := nodemap.Put{Path: path, File: "source", Owner: uid, Group: gid, Mode: "644"}
	pin := nodemap.Source{File: "/pin"}
	secrets := vault.New(map[string]redact.Secret{pin.Key(): redact.New("other")})
	ask := func(put nodemap.Put) string {
		check, err := ImpliedBy(t.Context(), child.Local{Dir: dir}, put, secrets)
		if err != nil {
			t.Fatal(err)
		}
		answers, err := a.Ask(t.Context(), []nodemap.Check{check})
		if err != nil || answers[0].Err != nil {
			t.Fatal(answers, err)
		}
		return fmt.Sprintf("%s: %v, %s", steps.DescribeCheck(check), answers[0].Holds, answers[0].Saw)
	}
	expect := func(what string, put nodemap.Put, want string) {
		if diff := cmp.Diff(path+" is "+want, ask(put)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", what, diff)
		}
	}
	absent := nodemap.Put{Path: path, Absent: true}
	expect("nothing there", absent, "absent: true, as expected")
	expect("nothing there", put, "up to date: false, file path="+path+" doesn't exist")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	expect("as wanted", put, "up to date: true, as expected")
	expect("as wanted, from a file", from, "up to date: true, as expected")
	expect("unwanted", absent, "absent: false, exists: true (expected false)")
	if err := os.WriteFile(path, []byte("other"), 0o644); err != nil {
		t.Fatal(err)
	}
	from.Mode = "0600"
	expect("changed", from, "up to date: false, mode: 0644 (expected 0600); another content")
	password := nodemap.Put{Path: path, Text: nodemap.Text{{Secret: &pin}}, Owner: uid, Group: gid, Mode: "0644"}
	expect("as wanted, with a secret", password, "up to date: true, as expected")
	password.Text = append(nodemap.Plain("pin="), password.Text...)
	expect("changed, with a secret", password, "up to date: false, another content")
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	expect("a secret that is missing", password, "up to date: false, file path="+path+" doesn't exist")
	if err := os.Symlink(source, path); err != nil {
		t.Fatal(err)
	}
	expect("a link", from, "up to date: false, target: "+source+" (expected none)")
	if _, err := ImpliedBy(t.Context(), child.Local{}, nodemap.Put{Path: path, Text: nodemap.Plain(text), Mode: "rw"}, nil); err == nil {
		t.Error("the mode rw is accepted")
	}
}
