package redact

import (
	"fmt"
	"strings"
	"testing"
)

// The beginning of a long secret is recognised by itself, but its last few characters are not.
func TestLongSecretAcrossTheEndOfTheBuffer(t *testing.T) {
	const token, ageKey = "demo_9fQ2mZx7Lp0aVt4RbN8cYw3KdE6hJs1UgT5oXiAq", "AGE-SECRET-KEY-1QQPQ9ZQ8GZ4XLSJ0TSAJ8HGC7K2M4N6P8R"
	r, dots := NewRedactor(New(token)), strings.Repeat(".", mostHeld)
	for _, secret := range []string{token, ageKey} {
		const arrived = 36
		for name, before := range map[string]string{
			"alone": dots,
			"with another where the held part begins": dots + secret + dots[:reach-arrived-10],
		} {
			var out strings.Builder
			w := r.Writer(&out)
			fmt.Fprint(w, before+secret[:arrived])
			fmt.Fprintln(w, secret[arrived:])
			if out.String() != strings.ReplaceAll(before, secret, Mark)+Mark+"\n" {
				t.Errorf("%s: got %q", name, strings.ReplaceAll(out.String(), ".", ""))
			}
		}
	}
}

func TestSecretThatIsLongerThanTheHeldPart(t *testing.T) {
	var out strings.Builder
	w, before := Redactor{}.Writer(&out), strings.Repeat(".", 2*reach)+"?token="
	fmt.Fprint(w, before+strings.Repeat("Z", mostHeld))
	if out.Len() == 0 {
		t.Error("an endless line would be held back for ever")
	}
	fmt.Fprintln(w, "ZZZ")
	if out.String() != before+Mark+"\n" {
		t.Errorf("got %.40q", strings.Trim(out.String(), "."))
	}
}
