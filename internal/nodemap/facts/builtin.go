// Package facts has the facts that every node map can ask for: their names, arguments and answers,
// the scripts that read them, and how their output becomes JSON. It asks nobody itself.
package facts

import (
	"bytes"
	"embed"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/standin"
)

// Fact is something that can be asked of any host.
type Fact struct {
	Name string
	// Text describes it in a few words.
	Text string
	Args []Arg
	// Fields are those of the answer, an object. The first one is in every answer; another one
	// that doesn't apply is left out.
	Fields []Field
	// vars are further variables of the script.
	vars shell.Vars
}

// Arg is an argument of a fact.
type Arg struct {
	Name, Text string
	// Default stands for a missing argument. An argument without one must be given, unless it is Optional.
	Default  string
	Optional bool
	// pattern is what the whole argument matches, as wanted says in words.
	pattern, wanted string
}

// Field is a field of an answer.
type Field struct {
	Name string
	Kind Kind
	Text string
}

// Kind is the type of a field.
type Kind string

// The types of fields.
const (
	Text   Kind = "text"
	Number Kind = "number"
	Bytes  Kind = "number of bytes"
	Flag   Kind = "true or false"
	List   Kind = "list of strings"
)

// Salt is an argument of the fact "file".
const Salt = "salt"

// MostHashed is the size of the largest file whose digest is read.
const MostHashed = 1 << 30

//go:embed *.sh
var scriptFiles embed.FS

var scripts = shell.NewLibrary("nodemap/facts", scriptFiles, standin.Scripts)

// Facts are all built-in facts, by name.
var Facts = []Fact{
	{"disk", "the file system that has a path", []Arg{{Name: "path", Text: "a path on it", Default: "/"}}, []Field{
		{"mount", Text, "where it is mounted"},
		{"type", Text, "such as ext4"},
		{"size", Bytes, ""},
		{"used", Bytes, ""},
		{"free", Bytes, "available to users other than root"},
		{"usedPercent", Number, "as df reports it"},
	}, nil},
	{"file", "a file or directory; symlinks are followed", []Arg{
		{Name: "path", Text: "its absolute path", pattern: "/.*", wanted: "an absolute path"},
		{Name: Salt, Text: "a string that is prepended to the content before hashing, so that the digest doesn't reveal the content", Optional: true},
	}, []Field{
		{"exists", Flag, ""},
		{"type", Text, "file, directory or other"},
		{"size", Bytes, ""},
		{"mode", Text, "as four octal digits, such as 0644"},
		{"owner", Text, "name of the user"},
		{"group", Text, "name of the group"},
		{"uid", Number, "number of the user"},
		{"gid", Number, "number of the group"},
		{"sha256", Text, "of the content in hexadecimal digits, for files up to 1 GiB that aren't secrets"},
		{"target", Text, "where the path itself leads, if it is a link"},
	}, shell.Vars{"largest": MostHashed}},
	{"group", "a group of users", []Arg{{Name: "name", Text: "its name"}}, []Field{
		{"exists", Flag, ""},
		{"name", Text, ""},
		{"gid", Number, ""},
		{"members", List, "users who have it as a supplementary group"},
	}, nil},
	{"hardware", "the machine", nil, []Field{
		{"processors", Number, "that can be used"},
		{"virtual", Text, "such as kvm, or none"},
		{"vendor", Text, "as the firmware says"},
		{"product", Text, "as the firmware says"},
	}, nil},
	{"kernel", "the running kernel", nil, []Field{
		{"release", Text, "such as 6.18.2"},
		{"architecture", Text, "such as x86_64"},
		{"parameters", List, ""},
		{"modules", List, "that are loaded"},
	}, nil},
	{"memory", "the memory", nil, []Field{
		{"total", Bytes, ""},
		{"available", Bytes, "for new programs, without swap"},
		{"swap", Bytes, ""},
		{"swapFree", Bytes, ""},
	}, nil},
	{"network", "its addresses, interfaces and gateways", nil, []Field{
		{"hostName", Text, ""},
		{"addresses", List, "IPv4 and IPv6"},
		{"interfaces", List, "that have addresses"},
		{"gateways", List, "of the default routes"},
	}, nil},
	{"nix", "Nix, with its settings for root", nil, []Field{
		{"version", Text, ""},
		{"system", Text, "such as x86_64-linux"},
		{"features", List, "experimental ones that are on"},
		{"substituters", List, ""},
		{"trustedKeys", List, "for the signatures of paths"},
	}, nil},
	{"os", "the operating system", nil, []Field{
		{"id", Text, "such as nixos"},
		{"name", Text, "with version and code name"},
		{"version", Text, "such as 26.05"},
		{"hostName", Text, ""},
		{"system", Text, "store path of the running NixOS system"},
		{"uptime", Number, "seconds since the boot"},
	}, nil},
	{"package", "its versions, installed and in use", []Arg{
		{Name: "name", Text: "its name in the store, without the version, such as openssl", pattern: `[A-Za-z0-9+._?=-]+`, wanted: "a name as store paths have it, such as openssl"},
	}, []Field{
		{"exists", Flag, "whether any version was found; left out if none was, but something is unread"},
		{"versions", List, "all that were found"},
		{"system", List, "versions in the running system"},
		{"loaded", List, "versions that running processes have loaded"},
		{"units", List, "of those processes, each as VERSION in UNIT, with (not installed) if no system or profile has that build; first come those that the running system doesn't have"},
		{"profiles", List, "each as VERSION in PROFILE, for the present generation of every profile"},
		{"unread", List, "profiles and processes that could not be read, as without root"},
	}, nil},
	{"port", "whether a program listens on a port", []Arg{
		{Name: "port", Text: "its number", pattern: "[0-9]{1,5}", wanted: "a number"},
		{Name: "protocol", Text: "tcp or udp", Default: "tcp", pattern: "tcp|udp", wanted: "tcp or udp"},
	}, []Field{
		{"open", Flag, "whether a program listens"},
		{"addresses", List, "on which it does"},
		{"error", Text, "why it doesn't accept a connection from the deployer"},
	}, nil},
	{"program", "a program that commands on the host find", []Arg{{Name: "name", Text: "its name"}}, []Field{
		{"exists", Flag, ""},
		{"path", Text, ""},
	}, nil},
	{"unit", "a systemd unit, as systemctl show reports it", []Arg{{Name: "name", Text: "its name, such as nginx.service", pattern: `[^*?\[]+`, wanted: "the name of one unit"}}, []Field{
		{"load", Text, "such as loaded, not-found or masked"},
		{"active", Text, "such as active, inactive or failed"},
		{"sub", Text, "such as running or exited"},
		{"enabled", Text, "such as enabled or static"},
		{"result", Text, "of the last run, such as success or exit-code"},
	}, nil},
	{"url", "how a web address answers", []Arg{{Name: "url", Text: "http or https", pattern: "https?://.+", wanted: "a URL that begins with http:// or https://"}}, []Field{
		{"status", Number, "of the answer, such as 200; 0 without one"},
		{"error", Text, "why there is no answer"},
	}, nil},
	{"user", "an account, without its password", []Arg{{Name: "name", Text: "login name"}}, []Field{
		{"exists", Flag, ""},
		{"name", Text, ""},
		{"uid", Number, ""},
		{"gid", Number, "of the main group"},
		{"description", Text, ""},
		{"home", Text, ""},
		{"shell", Text, ""},
		{"groups", List, "all of them by name"},
	}, nil},
}

// Check refuses a fact that neither the program nor a node knows, and arguments that it doesn't have. own are
// the facts of the node's map, which come first.
func Check(own map[string]nodemap.Fact, name string, args map[string]string) error {
	if fact, ok := own[name]; ok {
		if err := surplus(name, args, fact.Args); err != nil {
			return err
		}
		for _, arg := range fact.Args {
			if _, given := args[arg]; !given {
				return fmt.Errorf("the fact %s needs the argument %s", name, arg)
			}
		}
		return nil
	}
	if fact, ok := Find(name); ok {
		_, err := fact.Complete(args)
		return err
	}
	known := namesWith(own)
	return fmt.Errorf("there is no fact %q%s (known: %s)", name, nearest.Hint(name, known), strings.Join(known, ", "))
}

// namesWith names a node's own facts, and then the built-in ones.
func namesWith(own map[string]nodemap.Fact) []string {
	return append(slices.Sorted(maps.Keys(own)), lists.Map(Facts, func(f Fact) string { return f.Name })...)
}

// surplus refuses arguments that a fact doesn't have.
func surplus(fact string, args map[string]string, known []string) error {
	for _, name := range slices.Sorted(maps.Keys(args)) {
		if !slices.Contains(known, name) {
			return fmt.Errorf("the fact %s has no argument %s%s", fact, name, nearest.Hint(name, known))
		}
	}
	return nil
}

// Find returns the built-in fact of a name.
func Find(name string) (Fact, bool) {
	i := slices.IndexFunc(Facts, func(f Fact) bool { return f.Name == name })
	if i < 0 {
		return Fact{}, false
	}
	return Facts[i], true
}

// Complete checks the arguments of a fact and adds those that have a default.
func (f Fact) Complete(args map[string]string) (map[string]string, error) {
	names := lists.Map(f.Args, func(arg Arg) string { return arg.Name })
	if err := surplus(f.Name, args, names); err != nil {
		return nil, err
	}
	complete := map[string]string{}
	for _, arg := range f.Args {
		value, given := args[arg.Name]
		if !given {
			value = arg.Default
		}
		switch {
		case value == "" && arg.Optional:
		case value == "":
			return nil, fmt.Errorf("the fact %s needs the argument %s: %s", f.Name, arg.Name, arg.Text)
		case arg.pattern != "" && !regexp.MustCompile("^(?s:"+arg.pattern+")$").MatchString(value):
			return nil, fmt.Errorf("the argument %s of the fact %s is %q; expected %s", arg.Name, f.Name, value, arg.wanted)
		}
		complete[arg.Name] = value
	}
	return complete, nil
}

// Script is the shell text that reads the fact. It has the arguments as variables, and $limit, the
// seconds in which it should answer.
func (f Fact) Script() string {
	return scripts.Program(f.Name+".sh", f.vars).String()
}

// Read makes the answer of what the script has printed: "NAME VALUE" for each field, each with a NUL at its end.
func (f Fact) Read(output []byte) (json.RawMessage, error) {
	fields := f.Fields
	summary, hasSummary := summaries[f.Name]
	if hasSummary {
		fields = summary.raw
	}
	values, err := readFields(output, fields)
	if err != nil {
		return nil, err
	}
	if hasSummary {
		values = summary.summarise(values)
	}
	return f.answer(values)
}

func readFields(output []byte, fields []Field) (map[string][]string, error) {
	values := map[string][]string{}
	for len(output) > 0 {
		record, rest, whole := bytes.Cut(output, []byte{0})
		name, value, ok := strings.Cut(string(record), " ")
		i := slices.IndexFunc(fields, func(field Field) bool { return field.Name == name })
		isField := whole && ok && i >= 0
		isRepeated := isField && fields[i].Kind != List && values[name] != nil
		if !isField || isRepeated {
			return nil, fmt.Errorf("unexpected output %.100q", record)
		}
		values[name], output = append(values[name], value), rest
	}
	if values[fields[0].Name] == nil {
		return nil, fmt.Errorf("the field %s is missing", fields[0].Name)
	}
	return values, nil
}

// answer writes the fields in the order of the table.
func (f Fact) answer(values map[string][]string) (json.RawMessage, error) {
	object := []byte{'{'}
	for _, field := range f.Fields {
		texts, said := values[field.Name]
		if !said {
			continue
		}
		var value any = texts[0]
		fits := true
		switch field.Kind {
		case List:
			value = texts
		case Flag:
			value, fits = texts[0] == "yes", texts[0] == "yes" || texts[0] == "no"
		case Number, Bytes:
			value, fits = json.Number(texts[0]), texts[0] != ""
		}
		text, err := json.Marshal(value)
		if err != nil || !fits {
			return nil, fmt.Errorf("the field %s is %.100q; expected the type %s", field.Name, texts[0], field.Kind)
		}
		if len(object) > 1 {
			object = append(object, ',')
		}
		object = fmt.Appendf(object, "%q:%s", field.Name, text)
	}
	return append(object, '}'), nil
}
