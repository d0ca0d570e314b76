package schema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// Configuration is what the configuration of a module must be like.
type Configuration struct{ schema *jsonschema.Schema }

// CompileConfiguration reads the JSON Schemas of a configuration's fields, by name. They may refer to the entries of
// $defs in nix/schema.json.
func CompileConfiguration(fields []byte) (*Configuration, error) {
	parsed, err := jsonschema.UnmarshalJSON(bytes.NewReader(fields))
	if err != nil {
		return nil, err
	}
	properties, ok := parsed.(map[string]any)
	if !ok {
		return nil, fmt.Errorf("got %s, but expected schemas by name", describe(parsed))
	}
	if err := onlyOurReferences(properties); err != nil {
		return nil, err
	}
	names := []any{}
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		names = append(names, name)
	}
	const url = "module.json"
	c := jsonschema.NewCompiler()
	c.UseLoader(jsonschema.SchemeURLLoader{}) // the default one reads any file that a $ref names
	err = c.AddResource(url, map[string]any{
		"$schema": "https://json-schema.org/draft/2020-12/schema",
		"type":    "object", "additionalProperties": false, "properties": properties, "required": names, "$defs": definitions(),
	})
	if err != nil {
		return nil, err
	}
	compiled, err := c.Compile(url)
	if err != nil {
		return nil, err
	}
	return &Configuration{compiled}, nil
}

// ourReference matches a reference to an entry of $defs in nix/schema.json.
var ourReference = regexp.MustCompile(`^#/\$defs/[\w-]+$`)

// onlyOurReferences refuses schemas that refer to themselves: each level of that can double the time for a check.
func onlyOurReferences(schema any) error {
	var parts []any
	switch s := schema.(type) {
	case []any:
		parts = s
	case map[string]any:
		for key, value := range s {
			text, isText := value.(string)
			if isText && (key == "$ref" && !ourReference.MatchString(text) || slices.Contains([]string{"$id", "$schema", "$dynamicRef", "$recursiveRef"}, key)) {
				return fmt.Errorf("%s %s: a module's schema may refer only to the $defs that deploy-ssh schema prints", key, short(text))
			}
			parts = append(parts, value)
		}
	}
	for _, part := range parts {
		if err := onlyOurReferences(part); err != nil {
			return err
		}
	}
	return nil
}

// Check reports what is wrong with a configuration, which has its defaults. Nix has checked it before, in more words.
func (c *Configuration) Check(config json.RawMessage) ([]Problem, error) {
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(config))
	if err != nil {
		return nil, err
	}
	problems, err := violations(c.schema, value)
	return markIndices(value, problems), err
}
