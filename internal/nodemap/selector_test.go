package nodemap

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseSelectors(t *testing.T) {
	got, err := ParseSelectors("web-*, db.1,@eu?,web* & @eu&db.1")
	if err != nil {
		t.Fatal(err)
	}
	want := []Selector{
		{"web-*", []Term{{"web-*", NamePattern, "web-.*"}}, ""},
		{"db.1", []Term{{"db.1", ExactName, "db.1"}}, ""},
		{"@eu?", []Term{{"@eu?", TagPattern, "eu."}}, ""},
		{"web* & @eu&db.1", []Term{{"web*", NamePattern, "web.*"}, {"@eu", TagPattern, "eu"}, {"db.1", ExactName, "db.1"}}, ""},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	for list, want := range map[string]string{
		"":      "selects nothing",
		"@":     `"@" selects nothing`,
		"a,,b":  "selects nothing",
		"a&":    `"a&": "" selects nothing`,
		"&":     `"&": "" selects nothing`,
		"@a&&b": `"@a&&b": "" selects nothing`,
		"a b":   `the character ' '`,
		`a"`:    "the character",
		"${x}":  "the character '$'",
		"[a-z]": "the character '['",
		"a|b":   "the character '|'",
		"@a@b":  "the character '@'",
		"!web":  "use --exclude",
		"@a&!b": `"@a&!b": "!b": `,
	} {
		got, err := ParseSelectors(list)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, %v, want %q", list, got, err, want)
		}
	}
}

// Whatever is read is told to Nix as harmless text, and means the same when read again.
func FuzzParseSelectors(f *testing.F) {
	for _, list := range []string{"web-*, db.1,@eu?", "@a&@b", "web*&@eu", "a&&b", "-", "!a", "@", "a\n", "é", `"`} {
		f.Add(list)
	}
	harmless := regexp.MustCompile(`^[A-Za-z0-9_.*\[\]-]+$`)
	f.Fuzz(func(t *testing.T, list string) {
		selectors, err := ParseSelectors(list)
		if err != nil {
			if err.Error() == "" {
				t.Errorf("%q: an error without words", list)
			}
			return
		}
		var texts []string
		for _, s := range selectors {
			texts = append(texts, s.String())
			if len(s.Terms) == 0 {
				t.Errorf("%q: %q would select everything", list, s)
			}
			for _, term := range s.Terms {
				if !harmless.MatchString(term.Value) || strings.ContainsAny(term.Text, ",&\n") {
					t.Errorf("%q has the term %+v", list, term)
				}
				if _, err := regexp.CompilePOSIX(term.Value); term.Kind != ExactName && err != nil {
					t.Errorf("%q: %q is no pattern: %v", list, term.Value, err)
				}
			}
		}
		again, err := ParseSelectors(strings.Join(texts, ","))
		if diff := cmp.Diff(selectors, again); err != nil || diff != "" {
			t.Errorf("%q read again: %v\n%s", list, err, diff)
		}
	})
}
