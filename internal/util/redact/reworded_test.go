package redact

import (
	"encoding/json"
	"html"
	"net/url"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestEchoOfDash(t *testing.T) {
	tooltest.Need(t, "dash")
	for _, escape := range strings.Fields(`\\ \a \b \e \f \n \r \t \v \0 \1 \08 \101 \0101 \01012 \777 \8 \x41 \c \\c \q`) {
		text := "Canary99" + escape + "zzTail"
		printed, err := exec.CommandContext(t.Context(), "dash", "-c", `echo "$0"`, text).Output()
		if err != nil {
			t.Fatal(err)
		}
		r := NewRedactor(New(text))
		for _, shown := range []string{string(printed), OneLine(string(printed))} {
			if got := r.Text(shown); strings.Contains(got, "Canary") || strings.Contains(got, "Tail") {
				t.Errorf("%s is shown as %q", text, got)
			}
		}
	}
}

// We quote a text, and cut it before or after that. A host may have escaped the secret already.
func TestEscapedAndCut(t *testing.T) {
	const text = `Zt5uN8"vQ2w\Xy7A<b3Cd/9Ef1 GhJk&Lm4Np`
	r := NewRedactor(New(text))
	asJSON, _ := json.Marshal(text)
	for escaped, ours := range map[string]bool{
		strconv.Quote(text): true, string(asJSON): true,
		strconv.Quote(string(asJSON)): false, url.QueryEscape(text): false, html.EscapeString(text): false,
	} {
		escaped = strings.Trim(escaped, `\"`)
		for at := range len(escaped) {
			if got := r.Text("pw=" + escaped[:at] + Cut + " (wanted x)"); strings.Contains(got, "Zt5u") || strings.Contains(got, "vQ2w") || !strings.HasSuffix(got, Cut+" (wanted x)") {
				t.Errorf("the beginning is shown as %s", got)
			}
			if got := r.Text(Cut + escaped[at:] + " failed"); ours && strings.Contains(got, "m4Np") {
				t.Errorf("the end is shown as %s", got)
			}
		}
	}
}

func TestQuotesOfDash(t *testing.T) {
	tooltest.Need(t, "dash")
	for _, text := range []string{"Canary''Tail", "Canary'", "''Canary", "'Can'ary'''Tail''"} {
		printed, err := exec.CommandContext(t.Context(), "dash", "-c", `PW=$0; set | grep ^PW=`, text).Output()
		if got := NewRedactor(New(text)).Text(string(printed)); err != nil || strings.Contains(got, "ary") || strings.Contains(got, "Tail") {
			t.Errorf("%s is shown as %q: %v", text, got, err)
		}
	}
}

// A check reports each value of a fact that differs.
func TestValuesOfAJSONSecret(t *testing.T) {
	r := NewRedactor(New(`{"user":"app","dsn":"Canary12","more":[{"z":"Canary\u00e9x"}]}`))
	if got, want := r.Text("user: app; dsn: Canary12; z: Canaryéx"), "user: app; dsn: xxxxx; z: xxxxx"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	for text, printed := range map[string]string{
		"\uFEFF" + `{"p":"Canary12"}`:               "Canary12",
		`{"SecretString":"{\"p\":\"Canary12\"}"}`:   "Canary12",
		`{"dsn":"postgres:\/\/app:Canary12@db\/x"}`: "Canary12",
		"// 5\" disk\n" + `{/* " */"p":"Canary12"}`: "Canary12",
		`{"password":"swordfish"}`:                  "swordfish",
		`["correcthorsebattery"]`:                   "correcthorsebattery",
		`["Иван"]`:                                  "%D0%98%D0%B2%D0%B0%D0%BD",
		`{"user":"swordfish","psk":["swordfish"]}`:  "swordfish",
		`{url:'https://x',"pw":"Canary12"}`:         "Canary12",
		`{"p":"Canary1\n"}`:                         "Canary1",
		`{"n":1e999,"p":"Canary12"}`:                "Canary12",
		`{"p":"Canary12","p":"x"}`:                  "Canary12",
		"{}\n" + `{"p":"Canary12"}`:                 "Canary12",
		"[\"Can\xe4ry12\"]":                         Plain("Can\xe4ry12"),
		`["Cana  ry12"]`:                            "Cana ry12",
		`["Cana\\\\ry12\\a!"]`:                      "Cana\\ry12\a!",
		`["Cana\try12"]`:                            OneLine("Cana\try12"),
	} {
		if got := NewRedactor(New(text)).Text(printed); got != Mark {
			t.Errorf("of %q, %q is shown", text, got)
		}
	}
}

func TestCommonWordsOfAJSONSecretStay(t *testing.T) {
	const text = "postgresql.service: exit 1; deploy-ssh /srv/production#nodes"
	if got := NewRedactor(New(`{"user":"postgres","stage":"production","n":"       1"}`)).Text(text); got != text {
		t.Errorf("%s, want %s", got, text)
	}
}

func TestOneLine(t *testing.T) {
	for text, want := range map[string]string{
		" größe\t1\nok\r\n":    "größe 1 ok",
		"\x1b[31mfailed\x1b[m": "failed",
		"bell\a, Latin-1 \xdf": "bell\uFFFD, Latin-1 \uFFFD",
	} {
		if got := OneLine(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestWhichPartsOfAFileAreSecrets(t *testing.T) {
	nested := func(levels int) string {
		text := "Canary12"
		for range levels {
			text = `{"p":` + strconv.Quote(text) + `}`
		}
		return text
	}
	for _, tt := range []struct{ name, secret, line string }{
		{"no key of JSON", `{"connection":"Canary12"}`, "connection to «Canary12»"},
		{"no string of seven characters", `{"mode":"enabled"}`, "enabled"},
		{"a padded PIN", `{"p":"    4173"}`, "[«4173»]"},
		{"three levels of JSON", nested(3), "«Canary12»"},
		{"but not four", nested(4), "Canary12"},
		{"no quoted word outside of JSON", `listen "localhost"`, "localhost"},
		{"a passphrase in YAML", "user: postgres\npassword: my, own; words # old\n", "postgres: [«my, own; words»]"},
		{"one in quotes", "a = 1\r\npassword = \"say \\\"hi\\\" now\"\r\n", `[«say "hi" now»]`},
		{"one in single quotes", "a: 1\npassword: 'it''s mine'", "[«it's mine»]"},
		{"a generated value under any name", "host: database01.example.org\nsmtp: Qx7inYaml42zz", "database01.example.org: «Qx7inYaml42zz»"},
		{"a line as a check shows it", "user\nZq8\t1Xw\nmore", "[«Zq8 1Xw»]"},
		{"what echo leaves of it", `Zq81\cXw92`, "[«Zq81»]"},
		{"unless that is a common word", `is\cZq81Xw92`, "it is down"},
		{"a backslash and a tab after echo", `Zq\\81\tXw`, "[«Zq\\81\tXw»]"},
	} {
		printed, want := hiding(tt.line)
		if got := NewRedactor(New(tt.secret)).Text(printed); got != want {
			t.Errorf("%s: got %q, want %q", tt.name, got, want)
		}
	}
}
