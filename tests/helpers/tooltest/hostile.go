package tooltest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
)

// forgery matches what [Hostile] has planted, if a screen shows it at the margin or passes its escape on.
var forgery = regexp.MustCompile(`(?m)^FORGED \w*|\x1b\[2J\w*`)

// Forged returns the places in a screen where a text of [Hostile] passes for ours. Each names its field.
func Forged(screen string) []string { return forgery.FindAllString(screen, -1) }

// Hostile returns a value that is filled at random, with texts that begin a line and clear the screen. Fields whose name is in
// checked get one of the values there. Texts of a type of their own stay empty otherwise.
func Hostile[T any](random *rand.Rand, checked map[string][]string) (value T) {
	fill(reflect.ValueOf(&value).Elem(), "", random, checked)
	return value
}

func fill(v reflect.Value, name string, random *rand.Rand, checked map[string][]string) {
	text := fmt.Sprintf("a\nFORGED %s \x1b[2J%[1]s", name)
	if values := checked[name]; values != nil {
		text = values[random.IntN(len(values))]
	}
	switch v.Kind() {
	case reflect.String:
		if v.Type() == reflect.TypeFor[string]() || checked[name] != nil {
			v.SetString(text)
		}
	case reflect.Interface:
		if v.NumMethod() == 0 {
			v.Set(reflect.ValueOf(text))
		}
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(1 + random.Int64N(2))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), name, random, checked)
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() && random.IntN(3) > 0 {
				fill(v.Field(i), field.Name, random, checked)
			}
		}
	case reflect.Slice:
		if v.Type() == reflect.TypeFor[json.RawMessage]() {
			object, _ := json.Marshal(map[string]string{text: text})
			v.SetBytes(object)
			break
		}
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fill(v.Index(0), name, random, checked)
		fill(v.Index(1), name, random, checked)
	case reflect.Map:
		key, element := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, name, random, checked)
		fill(element, name, random, checked)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, element)
	}
}
