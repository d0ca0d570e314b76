package schema

import (
	"bytes"
	"encoding/json"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// aliasKeyword gives the older name of a field in nix/schema.json. Maps may use either name.
const aliasKeyword = "x-alias"

// WithStoredNames returns a document in which each field that has two names uses the older one. The structs of
// package nodemap read only that one, because saved plans and JSON output contain it. Integers lose a fraction of zero.
func WithStoredNames(document string, data []byte) ([]byte, error) {
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	if !renameAliases(value, definitions()[document]) {
		return data, nil
	}
	var renamed bytes.Buffer
	encoder := json.NewEncoder(&renamed)
	encoder.SetEscapeHTML(false) // some values are kept as raw JSON
	err = encoder.Encode(value)
	return renamed.Bytes(), err
}

// renameAliases renames fields in place and reports whether it found any. It follows the schema, so users' own data,
// such as a module's configuration, keeps its names.
func renameAliases(value, schema any) (found bool) {
	entry, ok := schema.(map[string]any)
	if !ok {
		return false
	}
	if ref, ok := entry["$ref"].(string); ok {
		found = renameAliases(value, definitions()[ruleOf(ref)])
	}
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			found = renameAliases(item, entry["items"]) || found
		}
	case map[string]any:
		fields, _ := entry["properties"].(map[string]any)
		for name, member := range v {
			field, known := fields[name].(map[string]any)
			if !known {
				found = renameAliases(member, entry["additionalProperties"]) || found
				continue
			}
			found = renameAliases(member, field) || found
			if whole, ok := asInteger(member, field); ok {
				member = whole
				v[name] = whole
				found = true
			}
			older, hasAlias := field[aliasKeyword].(string)
			if !hasAlias {
				continue
			}
			// The module system gives a value that nobody has set as null, or as [ ].
			if list, isList := member.([]any); member != nil && (!isList || len(list) > 0) {
				v[older] = member
			}
			delete(v, name)
			found = true
		}
	}
	return found
}
