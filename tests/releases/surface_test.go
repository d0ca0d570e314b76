package releases

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/cli"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nixtest"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

var record = flag.String("record", "", "write what the release `COMMIT` offers to surface.txt, and what it stores to its folder in testdata")

// surface is what people can write against: each thing with the words that hold for it, such as its type or its values.
// A later release may add things and words, and remove none.
type surface map[string][]string

func (s surface) add(thing string, words ...string) {
	s[thing] = slices.Compact(slices.Sorted(slices.Values(append(s[thing], words...))))
}

// surfaceFile has a section "## COMMIT" for each release, with the things and words that have held since that one.
const surfaceFile = "surface.txt"

func parseReleases(text string) map[string]surface {
	released := map[string]surface{}
	for _, section := range strings.Split("\n"+text, "\n## ")[1:] {
		commit, lines, _ := strings.Cut(section, "\n")
		released[commit] = parseSurface(lines)
	}
	return released
}

// additions prints what no release has had.
func (s surface) additions(released map[string]surface) string {
	var text strings.Builder
	for _, thing := range slices.Sorted(maps.Keys(s)) {
		words, isNew := slices.Clone(s[thing]), true
		for _, then := range released {
			if known, there := then[thing]; there {
				isNew = false
				words = slices.DeleteFunc(words, func(word string) bool { return slices.Contains(known, word) })
			}
		}
		if isNew || len(words) > 0 {
			fmt.Fprintln(&text, strings.Join(append([]string{thing + ":"}, words...), " "))
		}
	}
	return text.String()
}

func parseSurface(text string) surface {
	s := surface{}
	for line := range strings.Lines(text) {
		thing, words, _ := strings.Cut(line, ":")
		s.add(thing, strings.Fields(words)...)
	}
	return s
}

// anyText stands for all values that a flag could be given.
const anyText = "any-text"

// breaks lists what an earlier surface has and this one lacks.
func (s surface) breaks(earlier surface) (all []string) {
	for _, thing := range slices.Sorted(maps.Keys(earlier)) {
		now, there := s[thing]
		lost := slices.DeleteFunc(slices.Clone(earlier[thing]), func(word string) bool {
			return slices.Contains(now, word) || strings.HasPrefix(word, "=") && slices.Contains(now, "="+anyText)
		})
		if !there {
			all = append(all, thing+" is gone")
		} else if len(lost) > 0 {
			all = append(all, fmt.Sprintf("%s has lost %v; it has %v", thing, lost, now))
		}
	}
	return all
}

// What was written against a release keeps working.
func TestSurface(t *testing.T) {
	recorded := read(t, surfaceFile)
	released := parseReleases(recorded)
	now := surface{}
	now.addCommand(cli.Root(), released)
	now.addResults()
	now.addSchema(t)
	now.addNix(t)
	now.addTofu(t, "tofu")
	now.addTofu(t, "tofu/flake")
	if *record != "" && released[*record] == nil {
		write(t, surfaceFile, recorded+"## "+*record+"\n"+now.additions(released))
	}
	for line := range strings.Lines(read(t, "commits.txt")) {
		if commit := strings.Fields(line)[1]; released[commit] == nil {
			t.Errorf("%s has no section for the release %s", surfaceFile, commit)
		}
	}
	for release, then := range released {
		for _, broken := range now.breaks(then) {
			t.Errorf("since %s: %s", release, broken)
		}
	}
}

func TestBreaks(t *testing.T) {
	then := parseSurface("flag a: =1 =2 bare\nflag b: =x\njson c: string\nverb d:\n")
	now := parseSurface("flag a: =1 =3 bare\nflag b: =" + anyText + "\njson c: integer\nverb e:\n")
	want := []string{"flag a has lost [=2]; it has [=1 =3 bare]", "json c has lost [string]; it has [integer]", "verb d is gone"}
	if got := now.breaks(then); !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func TestAdditions(t *testing.T) {
	released := parseReleases("## one\nflag a: =1\nverb b:\n## two\nflag a: =2\n")
	got := parseSurface("flag a: =1 =2 =3\nverb b:\nverb c:\n").additions(released)
	if want := "flag a: =3\nverb c:\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

var usageWord = regexp.MustCompile(`[a-z][a-z-]+`)

// addCommand adds a verb with its flags. It finds a flag's values by trying: usual ones, the words of its help, and those of releases.
func (s surface) addCommand(cmd *cobra.Command, released map[string]surface) {
	s.add("verb " + cmd.CommandPath())
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		thing := "flag " + cmd.CommandPath() + " --" + f.Name
		if f.Shorthand != "" {
			s.add(thing, "-"+f.Shorthand)
		}
		// Without its value, a flag takes the next argument.
		s.add(thing, map[bool]string{true: "bare", false: "takes-next"}[f.NoOptDefVal != ""])
		if _, repeats := f.Value.(pflag.SliceValue); repeats {
			s.add(thing, "repeats")
		}
		if f.Value.Set(anyText) == nil {
			s.add(thing, "="+anyText)
			return
		}
		values := append([]string{"true", "false", "0", "1", "20", "10%", "1ms", "30s", "2h"}, usageWord.FindAllString(f.Usage, -1)...)
		for _, then := range released {
			values = append(values, then[thing]...)
		}
		for _, value := range values {
			if value = strings.TrimPrefix(value, "="); f.Value.Set(value) == nil {
				s.add(thing, "="+value)
			}
		}
	})
	for _, sub := range cmd.Commands() {
		s.addCommand(sub, released)
	}
}

// addResults adds variables, verdicts, exit codes and JSON.
func (s surface) addResults() {
	for _, key := range settings.Keys {
		s.add("variable " + key.Name)
	}
	for _, row := range verdict.Table() {
		s.add("verdict "+string(row.Verdict), fmt.Sprint(row.Class), fmt.Sprint("exit-", row.Verdict.ExitCode()))
	}
	s.add("exit usage", fmt.Sprint(verdict.ExitUsage))
	s.add("exit drift", fmt.Sprint(verdict.ExitDrift))
	s.add("exit interrupted", fmt.Sprint(verdict.ExitCode(nil, true)))
	s.addJSON("json record", reflect.TypeFor[report.Record](), nil)
	for verb, answer := range cli.Answers() {
		s.addJSON("json "+verb, reflect.TypeOf(answer), nil)
	}
}

// addJSON adds the JSON form of a type; above are the structs that contain it.
func (s surface) addJSON(path string, of reflect.Type, above []reflect.Type) {
	switch kind, pointer := of.Kind(), reflect.PointerTo(of); {
	case kind == reflect.Pointer:
		s.addJSON(path, of.Elem(), above)
	case of.PkgPath() == "time" && kind == reflect.Struct:
		s.add(path, "time")
	case kind == reflect.Interface, slices.Contains(above, of), pointer.Implements(reflect.TypeFor[json.Marshaler]()):
		s.add(path, "any")
	case pointer.Implements(reflect.TypeFor[interface{ MarshalText() ([]byte, error) }]()):
		s.add(path, "string")
	case kind == reflect.Slice:
		s.addJSON(path+"[]", of.Elem(), above)
	case kind == reflect.Map:
		s.addJSON(path+".*", of.Elem(), above)
	case kind == reflect.Struct:
		for i := range of.NumField() {
			f := of.Field(i)
			switch name, options, _ := strings.Cut(f.Tag.Get("json"), ","); {
			case name == "-" || !f.IsExported() && !f.Anonymous:
			case f.Anonymous && name == "":
				s.addJSON(path, f.Type, above)
			default:
				s.addJSON(path+"."+name, f.Type, append(above, of))
				if options == "" {
					s.add(path+"."+name, "always")
				}
			}
		}
	case strings.Contains(kind.String(), "int"):
		s.add(path, "integer")
	default:
		s.add(path, kind.String())
	}
}

// rule is a part of a JSON Schema.
type rule struct {
	Ref                  string `json:"$ref"`
	Type                 any
	Pattern              string
	ReadOnly             bool
	Required             []string
	Properties           map[string]rule
	AdditionalProperties json.RawMessage
	Items                *rule
	OneOf, AnyOf         []rule
}

var choice = regexp.MustCompile(`^\^\(([\w|-]+)\)\??\$$`)

// addSchema adds the fields of node maps, in a flake and in the environment.
func (s surface) addSchema(t *testing.T) {
	var schema struct {
		Defs map[string]rule `json:"$defs"`
	}
	if err := json.Unmarshal([]byte(read(t, "../../nix/schema.json")), &schema); err != nil {
		t.Fatal(err)
	}
	var walk func(path string, r rule, above []string)
	walk = func(path string, r rule, above []string) {
		s.add(path, strings.Fields(strings.Trim(fmt.Sprint(r.Type), "[]"))...)
		s[path] = slices.DeleteFunc(s[path], func(word string) bool { return word == "<nil>" })
		if values := choice.FindStringSubmatch(r.Pattern); values != nil {
			s.add(path, strings.Split("="+strings.ReplaceAll(values[1], "|", "|="), "|")...)
		}
		if name := filepath.Base(r.Ref); r.Ref != "" && !slices.Contains(above, name) {
			walk(path, schema.Defs[name], append(above, name))
		}
		for _, alternative := range slices.Concat(r.OneOf, r.AnyOf) {
			walk(path, alternative, above)
		}
		if r.Items != nil {
			walk(path+"[]", *r.Items, above)
		}
		if each := (rule{}); json.Unmarshal(r.AdditionalProperties, &each) == nil {
			walk(path+".*", each, above)
		}
		for name, field := range r.Properties {
			if field.ReadOnly { // Nix fills it in
				continue
			}
			if walk(path+"."+name, field, above); !slices.Contains(r.Required, name) {
				s.add(path+"."+name, "optional")
			}
		}
	}
	walk("field map", schema.Defs["contract"], nil)
	walk("field environment", schema.Defs["environment"], nil)
}

// addNix adds the flake's outputs, the library and the options of the modules.
func (s surface) addNix(t *testing.T) {
	file, err := filepath.Abs("surface.nix")
	if err != nil {
		t.Fatal(err)
	}
	result, err := nixtest.New(t).Runner.Run(t.Context(), child.Command{Name: "nix-instantiate", Args: []string{"--eval", "--strict", "--json", file}})
	if err == nil {
		err = json.Unmarshal(result.Stdout, &s)
	}
	if err != nil {
		t.Fatal(err)
	}
}

var (
	tofuBlock = regexp.MustCompile(`(?ms)^(variable|output) "(\w+)" \{(.*?)^\}`)
	tofuType  = regexp.MustCompile(`(?m)^  type += (.*)$`)
)

// addTofu adds the variables and outputs of the OpenTofu module in a folder.
func (s surface) addTofu(t *testing.T, module string) {
	for _, block := range tofuBlock.FindAllStringSubmatch(read(t, "../../"+module+"/variables.tf")+read(t, "../../"+module+"/outputs.tf"), -1) {
		thing := module + " " + block[1] + " " + block[2]
		s.add(thing)
		if found := tofuType.FindStringSubmatch(block[3]); found != nil {
			s.add(thing, strings.ReplaceAll(found[1], " ", ""))
		}
		if strings.Contains(block[3], "\n  default ") {
			s.add(thing, "optional")
		}
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = os.WriteFile(path, []byte(text), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
