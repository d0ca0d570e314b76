// Package schema checks JSON documents against the shapes in nix/schema.json
// and says in plain words what is wrong, and where.
package schema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/nix"
)

// The documents that can be checked: entries of $defs in nix/schema.json.
const (
	Contract    = "contract"
	Environment = "environment"
	Profile     = "profile"
)

// Problem is one thing that is wrong in a document.
type Problem struct {
	// Path is where, from the root: object keys as they are, array indices as [3].
	Path []string
	// Rule names the entry of $defs that was broken, such as "option";
	// empty when it was none.
	Rule string
	// Value is what was found there; nil when it is not a scalar.
	Value any
	// Text says what is wrong and what is wanted.
	Text string
}

// Check parses a document and reports all that is wrong with it.
// An error means that it isn't JSON; it has the line and column.
func Check(document string, data []byte) ([]Problem, error) {
	if err := wellFormed(data); err != nil {
		return nil, err
	}
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	problems, err := violations(compiled()[document], value)
	if len(problems) == 0 && document == Contract && bytes.Contains(data, []byte(`"$nix"`)) {
		problems = notes(value, nil, nil)
	}
	problems = markIndices(value, problems)
	slices.SortStableFunc(problems, func(a, b Problem) int { return slices.Compare(a.Path, b.Path) })
	return problems, err
}

// violations says where a value breaks a schema.
func violations(schema *jsonschema.Schema, value any) ([]Problem, error) {
	err := schema.Validate(value)
	if invalid, ok := errors.AsType[*jsonschema.ValidationError](err); ok {
		return collect(invalid, value, nil, nil), nil
	}
	return nil, err
}

// notes finds values that JSON can't express where the schema takes any value.
func notes(value any, path []string, problems []Problem) []Problem {
	at := func(step string) []string { return append(path[:len(path):len(path)], step) }
	if isNote(value) {
		return append(problems, Problem{Path: path, Text: fmt.Sprintf("got %s, but expected %s", describe(value), Description("value"))})
	}
	switch v := value.(type) {
	case map[string]any:
		for name, member := range v {
			problems = notes(member, at(name), problems)
		}
	case []any:
		for i, member := range v {
			problems = notes(member, at(strconv.Itoa(i)), problems)
		}
	}
	return problems
}

// Index is an array index as a step of a path.
func Index(i int) string { return "[" + strconv.Itoa(i) + "]" }

// markIndices writes the array indices in the problems' paths as [3], to tell them from keys.
func markIndices(root any, problems []Problem) []Problem {
	for p, problem := range problems {
		problems[p].Path = slices.Clone(problem.Path)
		for i, step := range problem.Path {
			list, _ := At(root, problem.Path[:i]).([]any)
			if n, err := strconv.Atoi(step); err == nil && n >= 0 && n < len(list) {
				problems[p].Path[i] = Index(n)
			}
		}
	}
	return problems
}

// Location writes a path as people do: nodes.web.options[1].
func Location(path []string) string {
	var b strings.Builder
	for _, step := range path {
		if n, err := strconv.Atoi(strings.Trim(step, "[]")); err == nil && step == Index(n) {
			b.WriteString(step)
			continue
		}
		if b.Len() > 0 {
			b.WriteByte('.')
		}
		switch {
		case plainKey(step):
			b.WriteString(step)
		case IsPrivateKey(step):
			b.WriteString("(a private key)")
		default:
			b.WriteString(short(step))
		}
	}
	return b.String()
}

var plainKey = regexp.MustCompile(`^[\w$-]+$`).MatchString

// Description is what the schema says about an entry of $defs.
func Description(rule string) string {
	text, _ := defined(rule, "description").(string)
	return text
}

// Pattern is the regular expression of an entry of $defs; "" when it has none.
func Pattern(rule string) string {
	text, _ := defined(rule, "pattern").(string)
	return text
}

// RefusedKeywords are the keywords of ssh_config, in lower case, that no option
// may set, each with the reason.
var RefusedKeywords = sync.OnceValue(func() map[string]string {
	reasons := map[string]string{}
	refused, _ := defined("option", "x-refused").(map[string]any)
	for keyword, reason := range refused {
		reasons[keyword], _ = reason.(string)
	}
	return reasons
})

// Variable is what the schema says about an environment variable that the
// program reads; "" when it reads none of that name.
func Variable(name string) string {
	text, _ := defined("variables", "properties", name, "description").(string)
	return text
}

// Matches reports whether a text matches the pattern of an entry of $defs.
func Matches(rule, text string) bool {
	return patterns()[rule].MatchString(text)
}

var patterns = sync.OnceValue(func() map[string]*regexp.Regexp {
	all := map[string]*regexp.Regexp{}
	for name := range definitions() {
		if pattern := Pattern(name); pattern != "" {
			all[name] = regexp.MustCompile(pattern)
		}
	}
	return all
})

// Shown quotes a wrong value for the beginning of an error, as `"x": `. It is empty for what may be
// a private key, which people paste by mistake, even into other fields.
func Shown(rule string, value any) string {
	text, ok := value.(string)
	if !ok || rule == "key" || rule == "hostKey" || rule == "text" || rule == "secretName" || IsPrivateKey(text) {
		return ""
	}
	return short(text) + ": "
}

// IsPrivateKey reports whether a text has the marks of a private key: the PEM
// header, PuTTY's, age's, or the beginning of OpenSSH's own format in base64.
func IsPrivateKey(text string) bool {
	marks := []string{"PRIVATE KEY", "PuTTY-User-Key-File", "AGE-SECRET-KEY", "b3BlbnNzaC1rZXktdjE"}
	return slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(text, mark) })
}

// short quotes a text and cuts a long one.
func short(text string) string {
	const limit = 80
	if runes := []rune(text); len(runes) > limit {
		return strconv.Quote(string(runes[:limit])) + "…"
	}
	return strconv.Quote(text)
}

// wellFormed refuses invalid JSON, text after it, and an object with the same key twice, whose
// second value would silently win.
func wellFormed(data []byte) error {
	err := json.Unmarshal(data, new(json.RawMessage)) // only the syntax can be wrong
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("%s: not JSON: %w", position(data, syntax.Offset), err)
	}
	return uniqueKeys(data, gjson.ParseBytes(data), nil)
}

// uniqueKeys walks with gjson, which is ten times as fast here as the tokens of encoding/json.
func uniqueKeys(data []byte, value gjson.Result, path []string) (err error) {
	if !value.IsObject() && !value.IsArray() {
		return nil
	}
	seen := map[string]bool{}
	value.ForEach(func(key, member gjson.Result) bool {
		step := key.String()
		if value.IsArray() {
			step = Index(int(key.Int()))
		}
		here := append(path, step)
		if seen[step] {
			err = fmt.Errorf("%s: %s is given twice", position(data, int64(key.Index+len(key.Raw))), Location(here))
			return false
		}
		seen[step] = true
		err = uniqueKeys(data, member, here)
		return err == nil
	})
	return err
}

// position turns a byte offset into a line and a column, both from 1.
func position(data []byte, offset int64) string {
	before := data[:min(offset, int64(len(data)))]
	line := bytes.Count(before, []byte("\n")) + 1
	column := len(before) - bytes.LastIndexByte(before, '\n') - 1
	return fmt.Sprintf("line %d, column %d", line, max(1, column))
}

var definitions = sync.OnceValue(func() map[string]any {
	var root struct {
		Defs map[string]any `json:"$defs"`
	}
	if err := json.Unmarshal(nix.Schema, &root); err != nil {
		panic(fmt.Sprintf("nix/schema.json: %v", err))
	}
	return root.Defs
})

// Fields is the part of the $defs of nix/schema.json that says which fields a node map has, as
// JSON. nix/contract.nix gets it.
var Fields = sync.OnceValue(func() string {
	fields := map[string]any{}
	addFields(fields, Contract)
	text, _ := json.Marshal(fields) // all of it came as JSON
	return string(text)
})

// addFields adds an entry of $defs, and those that it refers to, if they say more than a type.
func addFields(to map[string]any, name string) {
	if _, known := to[name]; known {
		return
	}
	to[name] = nil // an entry may refer to itself
	var pruned func(schema any) map[string]any
	pruned = func(schema any) map[string]any {
		entry, _ := schema.(map[string]any)
		kept := map[string]any{}
		for _, mark := range []string{"readOnly", "x-store", "x-private"} {
			if entry[mark] == true {
				kept[mark] = true
			}
		}
		if ref, ok := entry["$ref"].(string); ok {
			addFields(to, ruleOf(ref))
			if _, has := to[ruleOf(ref)]; has {
				kept["$ref"] = ref
			}
		}
		for _, member := range []string{"items", "additionalProperties"} {
			if schema, ok := entry[member].(map[string]any); ok {
				kept[member] = pruned(schema)
			}
		}
		if forms, ok := entry["anyOf"].([]any); ok {
			kept["anyOf"] = lists.Map(forms, pruned)
		}
		if properties, ok := entry["properties"].(map[string]any); ok {
			fields := map[string]any{}
			for field, value := range properties {
				fields[field] = pruned(value)
			}
			kept["properties"] = fields
		}
		return kept
	}
	entry := pruned(definitions()[name])
	delete(entry, "$ref") // of a text, to the rule for all texts
	if len(entry) == 0 {
		delete(to, name)
		return
	}
	to[name] = entry
}

var compiled = sync.OnceValue(func() map[string]*jsonschema.Schema {
	const url = "schema.json"
	root, err := jsonschema.UnmarshalJSON(bytes.NewReader(nix.Schema))
	c := jsonschema.NewCompiler()
	if err := cmp.Or(err, c.AddResource(url, root)); err != nil {
		panic(fmt.Sprintf("nix/schema.json: %v", err))
	}
	documents := map[string]*jsonschema.Schema{}
	for _, name := range []string{Contract, Environment, Profile} {
		documents[name] = c.MustCompile(url + "#/$defs/" + name)
	}
	return documents
})

// defined returns a part of the schema's definitions.
func defined(path ...string) any { return At(definitions(), path) }
