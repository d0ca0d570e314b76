package redact

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// In returns a copy of a value in which no text has a secret. What programs go by stays as it is, or a weak password
// could change a result: texts of a type of their own, such as verdicts, store paths, and texts that are one of these
// names as a whole. A [message.Quote] is always searched.
func In[T any](r Redactor, value T, names map[string]bool) T {
	w := walk{r, names}
	copied, _ := w.copy(reflect.ValueOf(&value).Elem()).Interface().(T)
	return copied
}

type walk struct {
	redactor Redactor
	names    map[string]bool
}

var (
	plain = reflect.TypeFor[string]()
	quote = reflect.TypeFor[message.Quote]()
	raw   = reflect.TypeFor[json.RawMessage]()
)

func (w walk) copy(v reflect.Value) reflect.Value {
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	switch v.Kind() {
	case reflect.String:
		if v.Type() == plain {
			copied.SetString(w.text(v.String()))
		} else if v.Type() == quote {
			copied.SetString(w.redactor.Text(v.String()))
		}
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			break
		}
		inner := w.copy(v.Elem())
		if v.Kind() == reflect.Interface {
			copied.Set(inner)
			break
		}
		copied.Set(reflect.New(inner.Type()))
		copied.Elem().Set(inner)
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				copied.Field(i).Set(w.copy(v.Field(i)))
			}
		}
	case reflect.Slice:
		if v.Type() == raw {
			copied.SetBytes(w.json(v.Bytes()))
			break
		}
		if v.IsNil() || v.Type().Elem().Kind() == reflect.Uint8 {
			break
		}
		copied.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
		for i := range v.Len() {
			copied.Index(i).Set(w.copy(v.Index(i)))
		}
	case reflect.Map:
		if v.IsNil() {
			break
		}
		copied.Set(reflect.MakeMapWithSize(v.Type(), v.Len()))
		for at := v.MapRange(); at.Next(); {
			copied.SetMapIndex(w.copy(at.Key()), w.copy(at.Value()))
		}
	}
	return copied
}

func (w walk) text(text string) string {
	if text == "" || w.names[text] || strings.HasPrefix(text, "/nix/store/") && !strings.ContainsAny(text, " \n") {
		return text
	}
	return w.redactor.Text(text)
}

// json redacts the texts in a JSON value, and whole numbers: a PIN is one.
func (w walk) json(text []byte) []byte {
	if w.redactor.Text(string(text)) == string(text) {
		return text
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) == nil {
		if redacted, err := json.Marshal(w.value(value)); err == nil {
			return redacted
		}
	}
	return []byte(`"` + Mark + `"`)
}

func (w walk) value(value any) any {
	switch value := value.(type) {
	case string:
		return w.text(value)
	case json.Number:
		if w.text(value.String()) == Mark {
			return Mark
		}
	case []any:
		for i := range value {
			value[i] = w.value(value[i])
		}
	case map[string]any:
		copied := map[string]any{}
		for key, inner := range value {
			copied[w.text(key)] = w.value(inner)
		}
		return copied
	}
	return value
}
