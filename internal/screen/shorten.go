package screen

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

const (
	longestText = 60 << 10
	longestNote = 4 << 10
	mostNotes   = 100
)

// Shorten bounds, in place, every text of a record that a host may have had a say in. Otherwise one host could make a
// report too large to be read, with the results of all nodes in it. Take secrets out first: half of one is hard to find.
func Shorten(r report.Record) {
	if r.Plan == nil && r.Output == nil {
		shorten(reflect.ValueOf(r), longestText)
	}
}

func shorten(v reflect.Value, most int) {
	if v.IsValid() && v.Type() == reflect.TypeFor[message.Text]() {
		v.Set(reflect.ValueOf(v.Interface().(message.Text).Edit(func(text string) string { return ends(text, most) })))
		return
	}
	switch v.Kind() {
	case reflect.String:
		if v.Len() > most {
			v.SetString(ends(v.String(), most))
		}
	case reflect.Pointer:
		shorten(v.Elem(), most)
	case reflect.Slice:
		for i := range v.Len() {
			shorten(v.Index(i), most)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			switch field := v.Type().Field(i); {
			case field.Name == "Notes" || field.Name == "Warnings":
				shortenNotes(v.Field(i))
			case field.IsExported():
				shorten(v.Field(i), most)
			}
		}
	}
}

// shortenNotes keeps the last notes, too, which say how a node has ended.
func shortenNotes(notes reflect.Value) {
	if n := notes.Len(); n > mostNotes {
		gap := reflect.ValueOf(fmt.Sprintf("… (%d more) …", n-mostNotes))
		if notes.Type() == reflect.TypeFor[message.Notes]() {
			gap = reflect.ValueOf(message.Of(gap.String()))
		}
		notes.Set(reflect.AppendSlice(reflect.Append(notes.Slice(0, mostNotes/2), gap), notes.Slice(n-mostNotes/2, n)))
	}
	shorten(notes, longestNote)
}

// ends keeps both ends of a text: Nix names a cause last.
func ends(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(fmt.Sprintf("%s… (%s more) …%s", text[:most/2], bytesize.Text(int64(len(text)-most)), text[len(text)-most/2:]), "�")
}
