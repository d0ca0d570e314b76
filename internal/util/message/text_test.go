package message

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
)

// rewording is an error that wraps another one without repeating its message.
type rewording struct{ error }

func (e rewording) Error() string { return strings.ToUpper(e.error.Error()) }
func (e rewording) Unwrap() error { return e.error }

// silent could quote something, but only wraps another error.
type silent struct{ error }

func (silent) Quoted() Text    { return nil }
func (e silent) Unwrap() error { return e.error }

func TestWholeAndPublic(t *testing.T) {
	failed := Quoting("it failed", "secret")
	var stored Text
	if err := json.Unmarshal([]byte(`"it failed: secret"`), &stored); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		text          Text
		whole, public string
	}{
		"our words":                   {Of("a", "b"), "ab", "ab"},
		"a quote after our words":     {Of("so ", failed, "; ok"), "so it failed: secret; ok", "so it failed (see the log); ok"},
		"a program that said nothing": {Of(Quoting("it failed", "")), "it failed", "it failed"},
		"lines of a log":              {Of("a", Lines("x", "y"), "\nb"), "a\n  | x\n  | y\nb", "a\nb"},
		"a bare quote":                {Of("a ", Quote("secret")), "a secret", "a (see the log)"},
		"words added to a quote":      {Of("a " + Quote("secret")), "a secret", "(see the log)"},
		"a value of another type":     {Of([]string{"secret"}), "[secret]", "(see the log)"},
		"a plain error":               {Of(errors.New("no route")), "no route", "no route"},
		"a wrapped quote":             {Of(fmt.Errorf("step: %w, twice", failed)), "step: it failed: secret, twice", "step: it failed (see the log), twice"},
		"a reworded quote":            {Of(rewording{failed}), "IT FAILED: SECRET", "(see the log)"},
		"an error without a quote":    {Of(silent{errors.New("no route")}), "no route", "no route"},
		"a quote below that":          {Of(silent{failed}), "it failed: secret", "it failed (see the log)"},
		"a quote two levels below":    {Of(silent{silent{failed}}), "it failed: secret", "it failed (see the log)"},
		"two quotes in an error":      {Of(fmt.Errorf("%w; then %w", failed, Quoting("again", "token"))), "it failed: secret; then again: token", "it failed (see the log); then again (see the log)"},
		"joined errors":               {Of(errors.Join(errors.New("a"), failed)), "a\nit failed: secret", "a\nit failed (see the log)"},
		"a text as an error":          {Of("so ", Of("a: ", failed).Err()), "so a: it failed: secret", "so a: it failed (see the log)"},
		"ending in a quote":           {EndingIn("a: secret", "secret"), "a: secret", "a: (see the log)"},
		"not ending in it":            {EndingIn("a: b", "secret"), "a: b", "a: b"},
		"ending in nothing":           {EndingIn("a", ""), "a", "a"},
		"an unexpected answer":        {Of(Unexpected(errors.New("line secret"))), "line secret", "unexpected answer (see the log)"},
		"joined":                      {Join("; ", nil, Of("a"), nil, Of(failed)), "a; it failed: secret", "a; it failed (see the log)"},
		"words before nothing":        {Of().After("but "), "", ""},
		"the first line":              {Of(failed, "\nmore").FirstLine(), "it failed: secret", "it failed (see the log)"},
		"a cut inside the quote":      {Of(Quoting("it failed", "secret\nmore")).FirstLine(), "it failed: secret", "it failed (see the log)"},
		"formatted":                   {Of(fmt.Sprint(Of(failed))), "it failed (see the log)", "it failed (see the log)"},
		"without quotes":              {Of(failed, Lines("x")).WithoutQuotes(), "it failed (see the log)", "it failed (see the log)"},
		"stored without parts":        {stored, "it failed: secret", ""},
	} {
		if whole, public := tt.text.Whole(), tt.text.Public(); whole != tt.whole || public != tt.public {
			t.Errorf("%s: got %q and %q, want %q and %q", name, whole, public, tt.whole, tt.public)
		}
	}
}

func TestAnEmptyTextIsNil(t *testing.T) {
	for _, text := range []Text{Of(), Of("", Text(nil), Lines[string]()), Join("; ", nil, nil), Of("a").Edit(func(string) string { return "" })} {
		if text != nil {
			t.Errorf("got %#v", text)
		}
	}
}

func TestTextsShareNoParts(t *testing.T) {
	first := Of("a")
	if second := Of(first, "b"); first.Whole() != "a" || second.Whole() != "ab" {
		t.Errorf("got %q and %q", first, second)
	}
}

func TestInFindsEachKindOnce(t *testing.T) {
	downgrade := Message{Kind: Downgrade, Text: "older"}
	got := In(Of("plain", downgrade, Lines("x"), Quoting("silent", "")), Of(downgrade, Quoting("loud", "x"))).Strings()
	if fmt.Sprint(got) != "[older loud: x]" {
		t.Errorf("got %q", got)
	}
}
