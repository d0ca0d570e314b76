package explain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Field is a value under its documented name, such as check.port. The value is nil if the map doesn't set it.
type Field struct {
	Name, stored string
	Value        any
}

// documentedNames are the names of the fields that saved plans store under another one.
var documentedNames = map[string]string{
	"goBack": "autoRollback", "confirm": "confirmTimeout", "settle": "settleTime", "keep": "keepGenerations",
	"why": "description", "as": "user", "is": "equals", "restart": "restartUnits",
}

// derived are the fields that say how to build a value, or where it comes from. They are no settings.
var derived = []string{"-", "package", "drvPath", "output", "system", "needs", "first", "module", "asItIs"}

// fieldsOf lists the fields of one of nodemap's structs, and of the structs in it, so a new field needs no code here.
func fieldsOf(prefix string, settings any) (all []Field) {
	for field, value := range reflect.ValueOf(settings).Fields() {
		stored := nodemap.FieldName(field)
		name := prefix + cmp.Or(documentedNames[stored], stored)
		switch shown := shownValue(value); {
		case slices.Contains(derived, stored):
		case name == "unlessUpgraded":
			if shown == true {
				all[slices.IndexFunc(all, func(f Field) bool { return f.Name == "autoRollback" })].Value = nodemap.UnlessUpgraded
			}
		case field.Anonymous:
			all = append(all, fieldsOf(prefix, value.Interface())...)
		case reflect.ValueOf(shown).Kind() == reflect.Struct:
			all = append(all, fieldsOf(name+".", shown)...)
		default:
			all = append(all, Field{name, stored, shown})
		}
	}
	return all
}

// shownValue is a value as a map would write it; nil if it is empty.
func shownValue(value reflect.Value) any {
	if value.IsZero() || value.Kind() == reflect.Slice && value.Len() == 0 {
		return nil
	}
	switch v := reflect.Indirect(value).Interface().(type) {
	case nodemap.Duration:
		return v.String()
	case rollout.Limit:
		return v.String()
	case rollout.Budget:
		if len(v) == 0 {
			return nil
		}
		return v.String()
	case nodemap.Command:
		return cmp.Or(strings.TrimSpace(v.Script), shell.Line(v.Words...))
	case nodemap.KeyText:
		return "deployment.keys." + v.Key + ".text"
	case nodemap.Text:
		return describeText(v)
	case nodemap.Services:
		if slices.Contains(v, nodemap.AnyService) {
			return true
		}
	}
	return reflect.Indirect(value).Interface()
}

// describeText gives the size of a file's content or of an input, which may be long or private, and the secrets in it.
func describeText(text nodemap.Text) string {
	about := fmt.Sprintf("%d bytes of text", len(strings.Join(text.PlainParts(), "")))
	for _, secret := range text.Secrets() {
		about += ", and " + nodemap.Text{{Secret: &secret}}.String()
	}
	return about
}

// text is a value on the screen.
func text(value any) string {
	switch value.(type) {
	case json.RawMessage, map[string]string:
		line, _ := json.Marshal(value) // it was read from JSON
		return string(line)
	}
	if shown := fmt.Sprint(value); value != nil && shown != "" && shown != "[]" {
		return shown
	}
	return "-"
}
