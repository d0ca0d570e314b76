package schema

import (
	"os"
	"path/filepath"
	"testing"
)

func TestModuleSchemaReadsNoFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "private.json")
	if err := os.WriteFile(file, []byte(`{"const": "hunter2"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := CompileConfiguration([]byte(`{"a": {"$ref": "file://` + file + `"}}`)); err == nil {
		t.Error("the schema has read a file")
	}
}

func TestModuleSchemaDoesNotReferToItself(t *testing.T) {
	for fields, fine := range map[string]bool{
		`{"a": {"allOf": [{"$ref": "#/$defs/key"}]}, "$id": {"type": "string"}}`: true,
		`{"a": {"allOf": [{"$ref": "#/properties/b"}]}, "b": {}}`:                false,
		`{"a": {"$id": "http://x/y", "$defs": {"d": {}}, "$ref": "#/$defs/d"}}`:  false,
		`{"a": {"$dynamicRef": "#/properties/b"}, "b": {}}`:                      false,
	} {
		if _, err := CompileConfiguration([]byte(fields)); (err == nil) != fine {
			t.Errorf("%s: %v", fields, err)
		}
	}
}
