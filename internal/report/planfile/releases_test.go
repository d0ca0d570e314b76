package planfile

import (
	"encoding"
	"encoding/json"
	"flag"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input/inputtest"
)

var update = flag.Bool("update", false, "add the new fields to testdata/fields.txt")

// fieldsOf adds a line "PATH KIND" for each value in the JSON of a type.
func fieldsOf(t reflect.Type, path string, outer []reflect.Type, into map[string]bool) {
	if slices.Contains(outer, t) {
		return
	}
	outer = append(outer, t)
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		fieldsOf(t.Elem(), path, outer, into)
	case reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		into[path+" string"] = true
	case t == reflect.TypeFor[json.RawMessage]():
		into[path+" any"] = true
	case kind == reflect.Slice:
		fieldsOf(t.Elem(), path+"[]", outer, into)
	case kind == reflect.Map:
		fieldsOf(t.Elem(), path+".*", outer, into)
	case kind == reflect.Struct:
		for field := range t.Fields() {
			switch name, _, _ := strings.Cut(field.Tag.Get("json"), ","); {
			case name == "-":
			case name == "" && field.Anonymous:
				fieldsOf(field.Type, path, outer, into)
			case name != "":
				fieldsOf(field.Type, path+"."+name, outer, into)
			case field.IsExported():
				fieldsOf(field.Type, path+"."+field.Name, outer, into)
			}
		}
	default:
		into[path+" "+kind.String()] = true
	}
}

// Plans of earlier releases still open.
func TestFields(t *testing.T) {
	const path = "testdata/fields.txt"
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	released := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	now := map[string]bool{}
	fieldsOf(reflect.TypeFor[Plan](), "", nil, now)
	for _, field := range released {
		if _, ok := now[field]; !ok {
			t.Errorf("a release writes the field %q, which is gone or has another type now, so its plans no longer open", field)
		}
	}
	if *update && !t.Failed() {
		if err := os.WriteFile(path, []byte(strings.Join(slices.Sorted(maps.Keys(now)), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestFieldOfANewerRelease(t *testing.T) {
	body, err := json.Marshal(some())
	if err != nil {
		t.Fatal(err)
	}
	for _, object := range []string{`{`, `"source":{`, `"nodes":[{`, `"ssh":{`, `"planned":{`, `"now":{`} {
		newer := []byte(strings.Replace(string(body), object, object+`"future":true,`, 1))
		text, err := json.Marshal(envelope{kind, version, sum(newer), newer})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Decode(text, made); err == nil || !strings.Contains(err.Error(), `newer deploy-ssh, and has the field "future"`) {
			t.Errorf("a new field after %s: got the error %v", object, err)
		}
	}
}

func TestVersion2IsRead(t *testing.T) {
	text, err := os.ReadFile("testdata/plan-2.json")
	if err != nil {
		t.Fatal(err)
	}
	plan, err := Decode(text, made)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(some(), plan, wholeTexts); diff != "" {
		t.Errorf("plan (-want +got):\n%s", diff)
	}
}

func TestPlanSavedByAnEditor(t *testing.T) {
	text := encoded(t, some())
	forms := inputtest.Files(text)
	forms["jq"] = strings.NewReplacer(`\u003c`, "<", `\u003e`, ">", `\u0026`, "&").Replace(text)
	for name, saved := range forms {
		if _, err := Decode(input.Decode([]byte(saved)), made); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
