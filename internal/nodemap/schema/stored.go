package schema

import (
	"bytes"
	"encoding/json"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// storedKeyword gives the name under which a field of nix/schema.json is stored, if that differs from the one in maps.
const storedKeyword = "x-stored"

// WithStoredNames returns a document in which each field has its stored name. The structs of package nodemap read only
// that one, because saved plans and OpenTofu's fingerprints contain it. Integers lose a fraction of zero.
func WithStoredNames(document string, data []byte) ([]byte, error) {
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	if !renameFields(value, definitions()[document]) {
		return data, nil
	}
	var renamed bytes.Buffer
	encoder := json.NewEncoder(&renamed)
	encoder.SetEscapeHTML(false) // some values are kept as raw JSON
	err = encoder.Encode(value)
	return renamed.Bytes(), err
}

// renameFields renames fields in place and reports whether it found any. It follows the schema, so users' own data,
// such as a module's configuration, keeps its names.
func renameFields(value, schema any) (found bool) {
	entry, ok := schema.(map[string]any)
	if !ok {
		return false
	}
	if ref, ok := entry["$ref"].(string); ok {
		found = renameFields(value, definitions()[ruleOf(ref)])
	}
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			found = renameFields(item, entry["items"]) || found
		}
	case map[string]any:
		fields, _ := entry["properties"].(map[string]any)
		for name, member := range v {
			field, known := fields[name].(map[string]any)
			if !known {
				found = renameFields(member, entry["additionalProperties"]) || found
				continue
			}
			found = renameFields(member, field) || found
			if whole, ok := asInteger(member, field); ok {
				member = whole
				v[name] = whole
				found = true
			}
			stored, differs := field[storedKeyword].(string)
			if !differs {
				continue
			}
			// The module system gives a value that nobody has set as null, or as [ ].
			if list, isList := member.([]any); member != nil && (!isList || len(list) > 0) {
				v[stored] = member
			}
			delete(v, name)
			found = true
		}
	}
	return found
}
