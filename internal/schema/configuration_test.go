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
