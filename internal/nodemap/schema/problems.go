package schema

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// collect walks the tree of causes to its leaves, each of which is a problem. The causes come from a place in the
// document that is above them, or theirs.
func collect(e *jsonschema.ValidationError, root any, above []string, problems []Problem) []Problem {
	if names, ok := e.ErrorKind.(*kind.PropertyNames); ok {
		path := append(placeOf(e, above), names.Property)
		return append(problems, Problem{
			Path: path, Rule: "name", Value: names.Property,
			Text: Shown("name", names.Property) + "expected " + Description("name"),
		})
	}
	switch e.ErrorKind.(type) {
	case *kind.AnyOf, *kind.OneOf:
		return append(problems, noForm(e, root)...)
	}
	if len(e.Causes) > 0 {
		for _, cause := range e.Causes {
			problems = collect(cause, root, e.InstanceLocation, problems)
		}
		return problems
	}
	rule := ruleOf(e.SchemaURL)
	p := Problem{Path: e.InstanceLocation, Rule: rule}
	found := At(root, e.InstanceLocation)
	switch k := e.ErrorKind.(type) {
	case *kind.AdditionalProperties:
		if isNote(found) {
			p.Text = fmt.Sprintf("got %s, but expected %s", describe(found), wantedTypes([]string{"object"}, e.SchemaURL))
			break
		}
		for _, name := range k.Properties {
			known := properties(rule, e.SchemaURL)
			problems = append(problems, Problem{
				Path: append(e.InstanceLocation[:len(e.InstanceLocation):len(e.InstanceLocation)], name),
				Rule: rule,
				Text: unknownField(name, known),
			})
		}
		return problems
	case *kind.Type:
		p.Text = fmt.Sprintf("got %s, but expected %s", described(e.SchemaURL, found), wantedTypes(k.Want, e.SchemaURL)) + converted(rule, found, k.Want)
	case *kind.Pattern, *kind.Not:
		p.Value = found
		p.Text = Shown(rule, found) + "expected " + Description(rule)
		text, _ := found.(string)
		p.Text += nearestChoice(rule, text)
		if err := Padded(rule, text); err != nil {
			p.Text = err.Error()
		}
		if rule == "recipient" && !IsPrivateKey(text) {
			p.Text = cmp.Or(wrongRecipient(text), p.Text)
		}
	case *kind.Required:
		p.Text = fmt.Sprintf("the field %s is missing", strings.Join(k.Missing, ", "))
	case *kind.Const:
		p.Text = fmt.Sprintf("got %s, but expected %v", describe(found), k.Want)
	default:
		wanted := describedAt(e.SchemaURL)
		if wanted == "" {
			_, reason, _ := strings.Cut(e.Error(), "': ")
			wanted = "another value: " + reason
		}
		p.Text = fmt.Sprintf("got %s, but expected %s", described(e.SchemaURL, found), wanted)
	}
	if inElevate := slices.Index(p.Path, "elevate"); inElevate >= 0 {
		p.Text = aboutElevate(p.Path[inElevate+1:], found, describedAt(e.SchemaURL), p.Text)
	}
	return append(problems, p)
}

// wrongRecipient describes the first line of a list of keys that is no recipient; empty if no single line is to blame.
func wrongRecipient(text string) string {
	lines := slices.Collect(strings.Lines(text))
	for i, line := range lines {
		line = input.Value(line)
		if line == "" || line[0] == '#' || patterns()["recipient"].MatchString(line) {
			continue
		}
		place := ""
		if len(lines) > 1 {
			place = fmt.Sprintf("line %d, ", i+1)
		}
		if strings.HasPrefix(line, "ecdsa-") || strings.HasPrefix(line, "sk-") {
			return place + Shown("recipient", line) + "age can only encrypt for the SSH key types ssh-ed25519 and ssh-rsa; leave this key out"
		}
		return place + Shown("recipient", line) + "expected " + Description("recipient")
	}
	return ""
}

// Padded refuses a text that a rule would take without what is around it, which people can't see. builtins.readFile keeps
// the line end of a file.
func Padded(rule, text string) error {
	bare, pattern := input.Value(text), patterns()[rule]
	if bare == text || bare == "" || pattern == nil || !pattern.MatchString(bare) {
		return nil
	}
	what := "spaces around it; remove them"
	switch {
	case strings.HasPrefix(text, "\ufeff"):
		what = "a byte order mark at the start; save the file as UTF-8 without one"
	case strings.Contains(text, "\r"):
		what = "a Windows line ending; use lib.trim on the contents of a file"
	case strings.Contains(text, "\n"):
		what = "a newline; use lib.trim on the contents of a file"
	}
	return fmt.Errorf("%shas %s", Shown(rule, text), what)
}

// placeOf is where an object with a wrong name is. The library overwrites that place with later ones.
func placeOf(e *jsonschema.ValidationError, above []string) []string {
	place := slices.Clone(above)
	_, pointer, _ := strings.Cut(e.SchemaURL, "#/")
	steps := strings.Split(pointer, "/")
	for i, step := range steps[:len(steps)-1] {
		if step == "properties" {
			place = append(place, steps[i+1])
		}
	}
	return place
}

// ruleOf takes "option" from schema.json#/$defs/option/pattern.
func ruleOf(url string) string {
	_, rest, _ := strings.Cut(url, "#/$defs/")
	rule, _, _ := strings.Cut(rest, "/")
	return rule
}

// at is what the schema has at a URL below an entry of $defs.
func at(rule, url string) any {
	_, pointer, _ := strings.Cut(url, "#/$defs/"+rule)
	return At(definitions()[rule], strings.FieldsFunc(pointer, func(r rune) bool { return r == '/' }))
}

// properties returns the sorted fields that people may write in an object, by the URL of its schema.
func properties(rule, url string) []string {
	object, _ := at(rule, url).(map[string]any)
	fields, _ := object["properties"].(map[string]any)
	// Only the program writes read-only fields.
	return slices.DeleteFunc(slices.Sorted(maps.Keys(fields)), func(name string) bool { return At(fields, []string{name, "readOnly"}) == true })
}

// At returns what a JSON value has at a path of fields and indexes; nil if there is nothing.
func At(value any, path []string) any {
	for _, step := range path {
		switch v := value.(type) {
		case map[string]any:
			value = v[step]
		case []any:
			i, err := strconv.Atoi(step)
			if err != nil || i < 0 || i >= len(v) {
				return nil
			}
			value = v[i]
		}
	}
	return value
}

// describe names a value by its kind, without repeating a long one.
func describe(value any) string {
	switch v := value.(type) {
	case nil:
		return "null"
	case string:
		if IsPrivateKey(v) {
			return "a private key"
		}
		return "the string " + short(v)
	case bool:
		return fmt.Sprintf("the boolean %v", v)
	case json.Number:
		return "the number " + v.String()
	case []any:
		return "a list"
	case map[string]any:
		if isNote(v) {
			return fmt.Sprint(v["$nix"])
		}
		return "an object"
	}
	return fmt.Sprintf("%v", value)
}

// isNote recognizes the object by which contract.nix replaces a value that JSON can't express:
// {"$nix": "a function"}.
func isNote(value any) bool {
	object, _ := value.(map[string]any)
	_, noted := object["$nix"].(string)
	return noted && len(object) == 1
}

// wantedTypes names the types that a schema admits.
func wantedTypes(types []string, url string) string {
	names := map[string]string{
		"array": "a list", "object": "a set of fields", "string": "a string",
		"boolean": "true or false", "integer": "a whole number", "number": "a number",
	}
	var words []string
	for _, t := range types {
		if t != "null" {
			words = append(words, names[t])
		}
	}
	text := strings.Join(words, " or ")
	switch about := describedAt(url); {
	case isSecret(url), isStored(ruleOf(url)), about == "a string":
		return about
	case about != "" && text == "a string":
		text += ": " + about
	}
	return text
}
