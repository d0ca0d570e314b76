package docs

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// recordValidator returns a function that checks a line against the schema, after edit has changed the schema's text.
func recordValidator(t *testing.T, edit *strings.Replacer) func(line string) error {
	t.Helper()
	text, err := recordSchema(os.DirFS(project))
	if err != nil {
		t.Fatal(err)
	}
	parse := func(text string) any {
		value, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
		if err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		return value
	}
	compiler := jsonschema.NewCompiler()
	compiler.AssertFormat()
	if err := compiler.AddResource("records.json", parse(edit.Replace(text))); err != nil {
		t.Fatal(err)
	}
	schema := compiler.MustCompile("records.json")
	return func(line string) error { return schema.Validate(parse(line)) }
}

// forbidUnknownFields makes a field that the schema lacks an error.
var forbidUnknownFields = strings.NewReplacer(`"properties": {`, `"additionalProperties": false, "properties": {`)

// populate sets all that is at most depth levels below v, and leaves the rest zero.
func populate(v reflect.Value, depth int) {
	if depth == 0 || !v.CanSet() {
		return
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(1)
	case reflect.Float64:
		v.SetFloat(0.5)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		populate(v.Elem(), depth)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		populate(v.Index(0), depth)
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		value := reflect.New(v.Type().Elem()).Elem()
		populate(value, depth)
		v.SetMapIndex(reflect.Zero(v.Type().Key()), value)
	case reflect.Struct:
		for i := range v.NumField() {
			populate(v.Field(i), depth-1)
		}
	}
}

func TestSchemaDescribesEveryField(t *testing.T) {
	validate := recordValidator(t, forbidUnknownFields)
	for depth := range 12 {
		var record report.Record
		populate(reflect.ValueOf(&record).Elem(), depth)
		line, err := json.Marshal(record)
		if err != nil {
			t.Fatal(err)
		}
		if err := validate(string(line)); err != nil {
			t.Errorf("filled to depth %d: %v", depth, err)
		}
	}
}

func TestSchemaRejectsOnlyWrongRecords(t *testing.T) {
	validate := recordValidator(t, strings.NewReplacer())
	for line, valid := range map[string]bool{
		`{"plan":{"nodes":["web"],"later":1}}`:                 true,
		`{"laterKind":{}}`:                                     true,
		`{"plan":{"nodes":[1]}}`:                               false,
		`{"plan":{}}`:                                          false,
		`{"watchNote":{"time":"noon","node":"web","text":""}}`: false,
	} {
		if err := validate(line); (err == nil) != valid {
			t.Errorf("%s: got %v, want valid = %t", line, err, valid)
		}
	}
}

func TestRecordsPage(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(project, "docs/reference/records.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[report.Record]()) {
		if kind, _ := jsonName(field); !strings.Contains(string(page), code(kind)) {
			t.Errorf("the page doesn't mention the record %s", kind)
		}
	}
	validate := recordValidator(t, forbidUnknownFields)
	for line := range strings.Lines(string(page)) {
		if !strings.HasPrefix(line, "{") {
			continue
		}
		if err := validate(line); err != nil {
			t.Errorf("%s%v", line, err)
		}
	}
}
