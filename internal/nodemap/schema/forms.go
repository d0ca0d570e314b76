package schema

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// noForm says what is wrong with a value that should have one of several forms. If it has the type of a form, the
// problems are those under that form.
func noForm(e *jsonschema.ValidationError, root any) []Problem {
	rule := ruleOf(e.SchemaURL)
	found := At(root, e.InstanceLocation)
	wanted := describedAt(e.SchemaURL)
	if rule == "oneSource" && isNote(found) {
		return nil // it has no fields at all, which is a problem of its own
	}
	if object, ok := found.(map[string]any); ok && rule == "oneSource" {
		if slices.ContainsFunc(slices.Collect(maps.Keys(object)), func(name string) bool { return At(definitions()["secret"], []string{"properties", name}) == nil }) {
			return nil // an unknown field is a problem of its own
		}
		given := "nothing"
		if len(object) > 0 {
			given = "`" + strings.Join(slices.Sorted(maps.Keys(object)), "`, `") + "`"
		}
		return []Problem{{Path: e.InstanceLocation, Rule: rule, Text: fmt.Sprintf("got %s, but expected %s", given, wanted)}}
	}
	for _, form := range e.Causes {
		if !isNote(found) && !otherType(form, len(e.InstanceLocation)) {
			return collect(form, root, e.InstanceLocation, nil)
		}
	}
	return []Problem{{Path: e.InstanceLocation, Rule: rule, Text: fmt.Sprintf("got %s, but expected %s", describe(found), wanted)}}
}

// otherType reports whether a form is for values of another type than the one at this depth.
func otherType(form *jsonschema.ValidationError, depth int) bool {
	if _, is := form.ErrorKind.(*kind.Type); is && len(form.InstanceLocation) == depth {
		return true
	}
	return slices.ContainsFunc(form.Causes, func(cause *jsonschema.ValidationError) bool { return otherType(cause, depth) })
}

// describedAt is the description of the schema that a URL leads to, or of the entry of $defs around it.
func describedAt(url string) string {
	rule := ruleOf(url)
	object, _ := at(rule, url).(map[string]any)
	if text, ok := object["description"].(string); ok {
		return text
	}
	return Description(rule)
}

// isSecret reports whether a text where this schema wants something else may be a secret itself.
func isSecret(url string) bool {
	return strings.HasSuffix(url, "#/$defs/secret") || strings.HasSuffix(url, "#/$defs/source")
}

// aboutElevate corrects the text of a problem at a path below `elevate`, where a wrong value may be a password.
func aboutElevate(path []string, found any, wanted, text string) string {
	value, _ := found.(string)
	switch _, set := found.(map[string]any); {
	case found == true && len(path) == 0:
		return "got the boolean true, but expected " + Description("elevate")
	case set && !isNote(found) && len(path) == 0:
		return text + "; an `elevate` replaces that of `defaults` as a whole"
	case !set && (slices.Contains(path, "password") || strings.Contains(value, " ")):
		return "expected " + wanted + "; never write a password here, because anyone can read the Nix store"
	}
	return text
}

// isStored reports whether an entry of $defs takes packages and Nix paths, too.
func isStored(rule string) bool {
	return defined(rule, "x-store") == true
}

// described names a value by its kind, as describe does. It doesn't show what may be a secret.
func described(url string, value any) string {
	if _, text := value.(string); text && isSecret(url) {
		return "a string, which anyone could read in the Nix store"
	}
	return describe(value)
}

// converted ends an error about a type with the value as one would write it.
func converted(rule string, value any, types []string) string {
	switch v := value.(type) {
	case json.Number:
		if slices.Contains(types, "string") && Pattern(rule) != "" && v.String() != "" && Matches(rule, v.String()) {
			return fmt.Sprintf("; write %q", v.String())
		}
		if (rule == "wait" || rule == "duration") && Matches(rule, v.String()+"s") {
			return fmt.Sprintf("; for seconds, write %q", v.String()+"s")
		}
	case bool:
		if rule == "rebootWhen" || rule == "deltaWhen" {
			return fmt.Sprintf("; write %q", map[bool]string{true: "always", false: "never"}[v])
		}
	case string:
		_, notNumber := strconv.ParseUint(v, 10, 32)
		if (notNumber == nil && slices.Contains(types, "integer")) || ((v == "true" || v == "false") && slices.Contains(types, "boolean")) {
			return "; write " + v + " without quotes"
		}
		if v == "" || IsPrivateKey(v) || !slices.Contains(types, "array") {
			return ""
		}
		if rule == "words" {
			return fmt.Sprintf(", as in [ %s ]", strings.Join(lists.Map(strings.Fields(v), short), " "))
		}
		return fmt.Sprintf(", as in [ %s ]", short(v))
	}
	return ""
}
