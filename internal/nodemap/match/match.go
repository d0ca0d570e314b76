// Package match says whether a JSON value is as somebody wants it, and in a few words what differs.
package match

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"

	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// Pattern is what a value must be like.
type Pattern struct {
	// document is the schema that counts, and written the one whose words describe differences.
	document, written any
	schema            *jsonschema.Schema
	// refers says that the schema has a reference.
	refers bool
}

// Is is the pattern of values that equal this one.
func Is(value json.RawMessage) (*Pattern, error) {
	parsed, err := parse(value)
	if err != nil {
		return nil, err
	}
	return compile(map[string]any{"const": parsed}, nil)
}

// Schema is the pattern of values that a JSON Schema of the draft 2020-12 describes. An unknown keyword is
// an error.
func Schema(schema json.RawMessage) (*Pattern, error) {
	parsed, err := parse(schema)
	if err != nil {
		return nil, err
	}
	if _, err := tighten(parsed, ""); err != nil {
		return nil, err
	}
	return compile(parsed, parsed)
}

// Like is [Schema] without what the draft lets pass because a schema says nothing about it: a property
// that is named must be there, and a keyword about lists, objects, texts or numbers wants one.
func Like(schema json.RawMessage) (*Pattern, error) {
	parsed, err := parse(schema)
	if err != nil {
		return nil, err
	}
	strict, err := tighten(parsed, "")
	if err != nil {
		return nil, err
	}
	return compile(strict, parsed)
}

func parse(text json.RawMessage) (any, error) {
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("not JSON: %w", err)
	}
	return value, nil
}

// compile makes a pattern. Differences are described in the words of the document as written.
func compile(document, written any) (*Pattern, error) {
	const url = "urn:wanted"
	c := jsonschema.NewCompiler()
	c.AssertFormat()
	c.UseLoader(jsonschema.SchemeURLLoader{}) // of nothing: a schema reads no files
	if err := c.AddResource(url, document); err != nil {
		return nil, err
	}
	schema, err := c.Compile(url)
	if err != nil {
		return nil, fmt.Errorf("not a JSON Schema: %s", firstReason(err))
	}
	if written == nil {
		written = document
	}
	text, err := json.Marshal(document)
	if err != nil {
		return nil, err
	}
	return &Pattern{document: document, written: written, schema: schema, refers: reference.Match(text)}, nil
}

// firstReason takes the first reason from the tree of them that a wrong schema has.
func firstReason(err error) string {
	var wrong *jsonschema.SchemaValidationError
	if !errors.As(err, &wrong) {
		return err.Error()
	}
	for line := range strings.Lines(wrong.Err.Error()) {
		line = strings.TrimSpace(line)
		if reason, found := strings.CutPrefix(line, "- at "); found && !strings.HasSuffix(line, " failed") {
			return reason
		}
	}
	return wrong.Err.Error()
}

// Difference is one difference between a value and what is expected of it.
type Difference struct {
	// At is the place in the value, such as "groups" or "limits.memory"; empty for the value itself.
	At string `json:"at,omitempty"`
	// From is what was found, and To what is wanted. Without From nothing is there, without To nothing is wanted. From alone
	// says it in words, such as "another content".
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
}

// String says it for an error, such as "mode: 0600 (expected 0644)".
func (d Difference) String() string { return d.text("%s (expected %s)") }

// Change says it for a comparison, such as "mode: 0600 → 0644".
func (d Difference) Change() string { return d.text("%s → %s") }

func (d Difference) text(both string) string {
	switch {
	case d.At == "" && d.To == "":
		return d.From
	case d.From == "":
		return "no " + d.At
	case d.To == "":
		return d.At + " not expected"
	case d.At == "":
		return fmt.Sprintf(both, d.From, d.To)
	}
	return d.At + ": " + fmt.Sprintf(both, d.From, d.To)
}

// Join shows differences on one line.
func Join(all []Difference) string {
	return strings.Join(lists.Map(all, Difference.String), "; ")
}

// mostDifferences is how many differences are named. A host can make each of its values one.
const mostDifferences = 50

// Differs says what of a value is not as wanted, sorted by place; nothing when all is. If that is too much, the last
// difference says so.
func (p *Pattern) Differs(value json.RawMessage) ([]Difference, error) {
	if err := Modest(value); err != nil {
		return nil, err
	}
	found, err := parse(value)
	if err != nil {
		return nil, err
	}
	err = p.schema.Validate(found)
	var invalid *jsonschema.ValidationError
	if !errors.As(err, &invalid) {
		return nil, err
	}
	broken := leaves(invalid)
	slices.SortStableFunc(broken, func(a, b *jsonschema.ValidationError) int {
		return slices.Compare(a.InstanceLocation, b.InstanceLocation)
	})
	var all []Difference
	for _, leaf := range broken[:min(len(broken), mostDifferences)] {
		all = append(all, p.describe(found, leaf)...)
	}
	slices.SortFunc(all, func(a, b Difference) int {
		return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
	if all = slices.Compact(all); max(len(all), len(broken)) > mostDifferences {
		all = append(slices.Clone(all[:min(len(all), mostDifferences)]), Difference{From: "and more"})
	}
	return all, nil
}

// leaves are the keywords that a value breaks. What stands below anyOf, oneOf and contains are
// tries, none of which is the one.
func leaves(e *jsonschema.ValidationError) []*jsonschema.ValidationError {
	switch e.ErrorKind.(type) {
	case *kind.AnyOf, *kind.OneOf, *kind.Contains, *kind.MinContains, *kind.Not, *kind.PropertyNames:
		return []*jsonschema.ValidationError{e}
	}
	if len(e.Causes) == 0 {
		return []*jsonschema.ValidationError{e}
	}
	var all []*jsonschema.ValidationError
	for _, cause := range e.Causes {
		all = append(all, leaves(cause)...)
	}
	return all
}

// describe says what is wrong at one place, such as "groups: docker, users (expected one that is wheel)".
func (p *Pattern) describe(value any, e *jsonschema.ValidationError) []Difference {
	place, found := "", schema.At(value, e.InstanceLocation)
	for _, name := range e.InstanceLocation {
		place = within(place, name)
	}
	switch k := e.ErrorKind.(type) {
	case *kind.Required:
		return lists.Map(k.Missing, func(name string) Difference { return Difference{At: within(place, name)} })
	case *kind.AdditionalProperties:
		return lists.Map(k.Properties, func(name string) Difference {
			return Difference{At: within(place, name), From: Text(schema.At(found, []string{name}))}
		})
	case *kind.Const:
		return compare(place, found, k.Want)
	case *kind.Type: // perhaps not as written
		return []Difference{{place, Text(found), "the type " + strings.Join(k.Want, " or ")}}
	}
	_, pointer, _ := strings.Cut(e.SchemaURL, "#")
	steps := lists.Map(strings.FieldsFunc(pointer, func(r rune) bool { return r == '/' }), unescape.Replace)
	asked, keyword := schema.At(p.written, steps), ""
	if path := e.ErrorKind.KeywordPath(); len(path) > 0 {
		keyword = path[0]
	} else if _, not := e.ErrorKind.(*kind.Not); not {
		keyword = "not"
	}
	if object, ok := asked.(map[string]any); ok && keyword != "" {
		asked = map[string]any{keyword: object[keyword]}
	}
	return []Difference{{place, Text(found), wanted(asked)}}
}

// within names a field of a place. A host chooses the name, so one with line ends or the like is quoted.
func within(place, name string) string {
	if strings.ContainsFunc(name, func(r rune) bool { return !strconv.IsPrint(r) }) {
		name = strconv.Quote(name)
	}
	if place == "" {
		return cut(name)
	}
	return cut(place + "." + name)
}

// compare names the fields in which two objects differ, or two other values as a whole.
func compare(place string, found, want any) []Difference {
	is, isObject := found.(map[string]any)
	should, wantsObject := want.(map[string]any)
	if !isObject || !wantsObject {
		if same, err := compile(map[string]any{"const": want}, nil); err == nil && same.schema.Validate(found) == nil {
			return nil
		}
		from, isText := found.(string)
		to, wantsText := want.(string)
		if isText && wantsText && plain(from) && plain(to) { // not as a number, which has no quotes
			return []Difference{{place, from, to}}
		}
		return []Difference{{place, Text(found), Text(want)}}
	}
	var all []Difference
	for name, value := range is {
		if other, ok := should[name]; ok {
			all = append(all, compare(within(place, name), value, other)...)
		} else {
			all = append(all, Difference{At: within(place, name), From: Text(value)})
		}
	}
	for name := range should {
		if _, ok := is[name]; !ok {
			all = append(all, Difference{At: within(place, name)})
		}
	}
	return all
}

var unescape = strings.NewReplacer("~1", "/", "~0", "~", "%25", "%", "%22", `"`, "%20", " ")

// wanted says in words what a schema asks for, or repeats it.
func wanted(schema any) string {
	if schema == false {
		return "none"
	}
	object, _ := schema.(map[string]any)
	if len(object) == 1 {
		for keyword, value := range object {
			list, _ := value.([]any)
			switch keyword {
			case "const":
				return Text(value)
			case "enum":
				return "one of " + Text(list)
			case "contains":
				return "one that is " + wanted(value)
			case "not":
				return "not " + wanted(value)
			case "pattern":
				return "a match of " + Text(value)
			case "format":
				return "the format " + Text(value)
			case "type":
				return "the type " + Text(value)
			case "minimum", "minLength", "minItems", "minProperties", "minContains":
				return "at least " + Text(value)
			case "maximum", "maxLength", "maxItems", "maxProperties", "maxContains":
				return "at most " + Text(value)
			case "exclusiveMinimum":
				return "more than " + Text(value)
			case "exclusiveMaximum":
				return "less than " + Text(value)
			}
		}
	}
	return Text(schema)
}

// most is how many characters of a value or a place are shown.
const most = 120

// plain reports whether a text can stand without quotes among others.
func plain(text string) bool {
	return text != "" && len(text) <= most && strconv.Quote(text) == `"`+text+`"`
}

// Text shows a value on one short line: a text without quotes where nothing else looks like it, and a list by its elements.
func Text(value any) string {
	text := ""
	switch v := value.(type) {
	case string:
		if text = strconv.Quote(v); plain(v) && !json.Valid([]byte(v)) {
			text = v
		}
	case []any:
		if text = strings.Join(lists.Map(v, Text), ", "); len(v) == 0 {
			text = "none"
		}
	default:
		data, err := json.Marshal(value)
		if err != nil {
			return fmt.Sprint(value)
		}
		text = string(data)
	}
	return cut(text)
}

func cut(text string) string { return redact.Shortened(text, most) }

// The keywords of JSON Schema 2020-12 by what they hold; those of types by the type that they are about.
var (
	schemas = strings.Fields("additionalProperties contains contentSchema else if items not propertyNames then unevaluatedItems unevaluatedProperties")
	inOrder = strings.Fields("allOf anyOf oneOf prefixItems")
	byName  = strings.Fields("$defs dependentSchemas patternProperties properties")
	others  = strings.Fields("$anchor $comment $dynamicAnchor $dynamicRef $id $ref $schema const contentEncoding contentMediaType default deprecated dependentRequired " +
		"description enum examples exclusiveMaximum exclusiveMinimum format maxContains maxItems maxLength maxProperties maximum " +
		"minContains minItems minLength minProperties minimum multipleOf pattern readOnly required title type uniqueItems writeOnly")
	about = map[string][]string{
		"array":  strings.Fields("contains items maxItems minItems prefixItems unevaluatedItems uniqueItems"),
		"number": strings.Fields("exclusiveMaximum exclusiveMinimum maximum minimum multipleOf"),
		"object": strings.Fields("additionalProperties dependentRequired dependentSchemas maxProperties minProperties patternProperties properties propertyNames required unevaluatedProperties"),
		"string": strings.Fields("contentEncoding contentMediaType contentSchema format maxLength minLength pattern"),
	}
)

// tighten makes a schema strict; see [Like]. place is where it stands, for errors.
func tighten(schema any, place string) (any, error) {
	object, ok := schema.(map[string]any)
	if !ok {
		return schema, nil
	}
	strict := maps.Clone(object)
	for _, keyword := range slices.Sorted(maps.Keys(object)) {
		value, here := object[keyword], place+keyword
		var err error
		switch members, isObject := value.(map[string]any); {
		case slices.Contains(schemas, keyword):
			strict[keyword], err = tighten(value, here+".")
		case slices.Contains(inOrder, keyword):
			elements, _ := value.([]any)
			tight := make([]any, len(elements))
			for i, element := range elements {
				if tight[i], err = tighten(element, fmt.Sprintf("%s[%d].", here, i)); err != nil {
					return nil, err
				}
			}
			strict[keyword] = tight
		case slices.Contains(byName, keyword) && isObject:
			tight := map[string]any{}
			for _, name := range slices.Sorted(maps.Keys(members)) {
				if tight[name], err = tighten(members[name], here+"."+name+"."); err != nil {
					return nil, err
				}
			}
			strict[keyword] = tight
		case !slices.Contains(byName, keyword) && !slices.Contains(others, keyword):
			known := slices.Concat(schemas, inOrder, byName, others)
			hint := cmp.Or(nearest.Hint(keyword, known), "; the fact's fields go under `properties`")
			err = fmt.Errorf("%s is not a keyword of JSON Schema%s", here, hint)
		}
		if err != nil {
			return nil, err
		}
	}
	if properties, ok := object["properties"].(map[string]any); ok {
		required, _ := object["required"].([]any)
		for _, name := range slices.Sorted(maps.Keys(properties)) {
			if properties[name] != false && !slices.Contains(required, any(name)) {
				required = append(slices.Clip(required), name)
			}
		}
		strict["required"] = append([]any{}, required...) // in JSON, nil would be no list
	}
	if _, typed := object["type"]; !typed {
		var types []any
		for _, name := range slices.Sorted(maps.Keys(about)) {
			if slices.ContainsFunc(about[name], func(keyword string) bool { _, ok := object[keyword]; return ok }) {
				types = append(types, name)
			}
		}
		if len(types) > 0 {
			strict["type"] = types
		}
	}
	return strict, nil
}
