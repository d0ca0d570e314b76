package redact

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"html"
	"log/slog"
	"math/rand/v2"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

const password = `hunter2/"q'$&é`

type named struct{ Open Secret }

// Nothing that prints or encodes a value shows a secret in it, however deep it lies.
func TestNothingRevealsASecret(t *testing.T) {
	s := New(password)
	values := []any{s, &s, []Secret{s}, map[string]Secret{"a": s}, struct{ Open Secret }{s}, struct{ hidden Secret }{s}, struct{ hidden *Secret }{&s}, error(fmt.Errorf("%v", s))}
	for _, value := range values {
		for _, verb := range "vsqxXdpTbogGeEfFtUc" {
			for _, flags := range []string{"", "+", "#", "-20", ".3", " "} {
				text := fmt.Sprintf("%"+flags+string(verb), value)
				if strings.Contains(text, "hunter") || strings.Contains(strings.ToLower(text), fmt.Sprintf("%x", "hunter")) {
					t.Errorf("%%%s%c of %T shows %s", flags, verb, value, text)
				}
			}
		}
		text, err := json.Marshal(value)
		if err != nil || strings.Contains(string(text), "hunter") {
			t.Errorf("JSON of %T: %s, %v", value, text, err)
		}
	}
	if got := fmt.Sprint(s); got != Mark {
		t.Errorf("a secret is printed as %q", got)
	}
	var log bytes.Buffer
	slog.New(slog.NewTextHandler(&log, nil)).Info("x", "a", s, "b", values)
	slog.New(slog.NewJSONHandler(&log, nil)).Info("x", "a", s, "b", values)
	if text, err := xml.Marshal(named{s}); err != nil || strings.Contains(string(text)+log.String(), "hunter") {
		t.Errorf("XML %s, %v; log %s", text, err, &log)
	}
	if s.Reveal() != password || s.IsZero() || !(Secret{}).IsZero() || !New("").IsZero() || (Secret{}).Reveal() != "" {
		t.Error("the secret itself is not there")
	}
}

func TestRedactor(t *testing.T) {
	quoted, _ := json.Marshal(password)
	twice, _ := json.Marshal(string(quoted))
	pem := "-----BEGIN OPENSSH PRIVATE KEY-----\n" + strings.Repeat(strings.Repeat("b3Bl+/", 11)+"\n", 2) + "Qb==\n-----END OPENSSH PRIVATE KEY-----"
	r := NewRedactor(New("DB_PASSWORD='a password'\nDB_HOST=localhost\nDB_TOKEN=\"qwertz123\"\nURL=postgres://me:pa55@db/x\n"), New(password), New("ab"), Secret{}, New("first line\nof a key\n"), New("päss wörd"), New("longer-hunter2"), New(" padded "), New("Zq7Kx9\x1b[0mWm2L"), New("me\tt4b"), New(`{"user": "u", "pw": "w"}`))
	for _, tt := range []struct{ name, text, want string }{
		{"nothing", "abc about cab", "abc about cab"},
		{"as it is", "a " + password + ".", "a xxxxx."},
		{"twice", password + password, "xxxxxxxxxx"},
		{"JSON", string(quoted), `"xxxxx"`},
		{"JSON in JSON", string(twice), `"\"xxxxx\""`},
		{"Go", strconv.QuoteToASCII(password), `"xxxxx"`},
		{"a URL's path", "https://h/" + url.PathEscape(password) + "/x", "https://h/xxxxx/x"},
		{"a URL's parameter", "https://h/?a=" + url.QueryEscape(password) + "&b", "https://h/?a=xxxxx&b"},
		{"escaped twice", url.QueryEscape(url.QueryEscape(password)), "xxxxx"},
		{"a space in a parameter", "?a=" + url.QueryEscape("päss wörd"), "?a=xxxxx"},
		{"lower case", "https://h/" + strings.ToLower(url.PathEscape(password)), "https://h/xxxxx"},
		{"sh", `'hunter2/"q'\''$&é'`, `'xxxxx'`},
		{"Python's sh", `'hunter2/"q'"'"'$&é'`, `'xxxxx'`},
		{"Python's bytes", `b'hunter2/"q\'$&\xc3\xa9'`, `b'xxxxx'`},
		{"bash", `$'hunter2/"q\'$&\303\251'`, `$'xxxxx'`},
		{"coreutils", `ls: 'p'$'\303\244''ss w'$'\303\266''rd'`, `ls: 'xxxxx'`},
		{"HTML", "<p>" + html.EscapeString(password) + "</p>", "<p>xxxxx</p>"},
		{"HTML with names", "hunter2/&quot;q&#x27;$&amp;&eacute;", "xxxxx"},
		{"grep's colours", "a longer-\x1b[01;31m\x1b[Khun\x1b[m\x1b[Kter2", "a xxxxx"},
		{"with a colour of its own, beside another", "Zq7Kx9\x1b[0mWm2L longer-hunter2", "xxxxx xxxxx"},
		{"other colours", "a \x1b[1mword\x1b[m", "a \x1b[1mword\x1b[m"},
		{"without its blanks", "got:padded.", "got:xxxxx."},
		{"with other blanks", "exit 1: me t4b", "exit 1: xxxxx"},
		{"with systemd's tabs", "sh[1]: me        t4b", "sh[1]: xxxxx"},
		{"with its line end", "| first line\nof a key\nfailed units", "| xxxxx\nfailed units"},
		{"a key of age", "open /x/AGE-SECRET-KEY-1QQPQ9ZQ8GZ4XLSJ0TSAJ8HGC: no", "open /x/xxxxx: no"},
		{"a key in PEM", "open " + pem + ": no", "open xxxxx: no"},
		{"a quoted key", strconv.Quote(pem), `"xxxxx"`},
		{"a key that was cut off", pem[:70] + "… failed", "xxxxx… failed"},
		{"a key's header alone", "-----BEGIN RSA PRIVATE KEY-----\nfailed", "-----BEGIN RSA PRIVATE KEY-----\nfailed"},
		{"JSON in another order", `{"pw":"w","user":"u"} → no`, "xxxxx → no"},
		{"a line of it", "error at 'of a key'", "error at 'xxxxx'"},
		{"a value of a file with names", "login with qwertz123 and pa55 at localhost", "login with xxxxx and xxxxx at localhost"},
		{"short, a word", "ab (ab) a=ab&b ab", "xxxxx (xxxxx) a=xxxxx&b xxxxx"},
		{"short, within words", "cab abc 0ab äab", "cab abc 0ab äab"},
		{"the longest counts", "longer-hunter2", "xxxxx"},
		{"a URL with an unknown password", "git+https://me:new@h/x?rev=1&private_token=y#z", "git+https://xxxxx@h/x?rev=1&private_token=xxxxx#z"},
		{"cut off", "login as me with päss w… failed", "login as me with xxxxx… failed"},
		{"the rest of it", "…s wörd, and no more", "…xxxxx, and no more"},
		{"cut in base64", "Basic " + base64.StdEncoding.EncodeToString([]byte("me:" + password))[:16] + "…", "Basic bWU6xxxxx…"},
		{"a user of ssh", "git+ssh://git@h/x", "git+ssh://git@h/x"},
	} {
		if got := r.Text(tt.text); got != tt.want {
			t.Errorf("%s: %q became %q, want %q", tt.name, tt.text, got, tt.want)
		}
	}
	for _, before := range []string{"", "u", "me", "you", "user:", "someone:"} {
		for _, after := range []string{"", "x", "xy", "xyz"} {
			for _, encoding := range []*base64.Encoding{base64.StdEncoding, base64.URLEncoding} {
				code := encoding.EncodeToString([]byte(before + password + after))
				text := r.Text("Basic " + code)
				// A neighbour of the mark can hold no more than a part of one character.
				plain, _ := base64.RawStdEncoding.DecodeString(strings.Trim(strings.Split(text, Mark)[0], "Basic "))
				if !strings.Contains(text, Mark) || len(text) > len("Basic ")+len(Mark)+len(code)-len(password)*8/6+3 || strings.Contains(string(plain), "h") {
					t.Errorf("%q in base64: %s became %s", before+password+after, code, text)
				}
			}
		}
	}
}

// base64 ends a line after 76 characters, wherever the secret is.
func TestWrappedBase64(t *testing.T) {
	for _, text := range []string{password, "Zq7Kx9Lm2WvR4tYb8NcH5Jd3Fg6Pa1Se", "Hx7Qm2Lp9Vt4Rb8Nc5Jd3Fg6Wa1Se0KzYu7Io2Pl9Mn4Bv8Cx5Za3Sd6Fg1Hj0Kq"} {
		r := NewRedactor(New(text))
		for before := range 60 {
			code := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("-", before) + text + strings.Repeat("-", 60)))
			shown := ""
			for line := range slices.Chunk([]byte(code), 76) {
				shown += r.Text(string(line) + "\n")
			}
			for at := before*4/3 + 1; at+longEnough < (before+len(text))*4/3; at++ {
				if part := code[at : at+longEnough]; strings.Contains(shown, part) {
					t.Fatalf("%s after %d bytes: %s is in\n%s", text, before, part, shown)
				}
			}
		}
	}
}

// A secret may arrive in pieces, and in a line that never ends.
func TestWriter(t *testing.T) {
	r := NewRedactor(New(password))
	line := strings.Repeat("a line without end ", mostHeld/18)
	text := "one " + password + "\n" + line + password + line + "https://me:other@h " + password
	want := "one xxxxx\n" + line + "xxxxx" + line + "https://xxxxx@h xxxxx"
	for _, size := range []int{7, 4096, mostHeld, len(text)} {
		var got strings.Builder
		w := r.Writer(&got)
		for rest := text; rest != ""; {
			n := min(size, len(rest))
			if _, err := w.Write([]byte(rest[:n])); err != nil {
				t.Fatal(err)
			}
			rest = rest[n:]
		}
		if err := w.Close(); err != nil || got.String() != want {
			t.Errorf("in pieces of %d: %d bytes, want %d; %v", size, got.Len(), len(want), err)
		}
	}
}

func FuzzRedactor(f *testing.F) {
	f.Add("hunter2", "a ", " b")
	f.Add("\xff\x00(", "", "")
	f.Fuzz(func(t *testing.T, text, before, after string) {
		r := NewRedactor(New(text))
		// Of a long one in binary, only what is written as it is can be found.
		if len(text) < longEnough || len(text) > longLine || !strings.ContainsFunc(text, func(r rune) bool { return r < utf8.RuneSelf && letter(byte(r)) }) ||
			!utf8.ValidString(text) || strings.Contains(Mark, text) || strings.Contains(text, "x") {
			return
		}
		quoted, _ := json.Marshal(text)
		for _, form := range []string{text, url.QueryEscape(text), url.PathEscape(text), string(quoted[1 : len(quoted)-1])} {
			if got := r.Text(before + form + after); strings.Contains(got, form) {
				t.Errorf("%q is still in %q", form, got)
			}
		}
	})
}

// manySecrets are 270 passwords and 30 private keys.
func manySecrets() []Secret {
	random := rand.New(rand.NewPCG(1, 2))
	word := func(bytes int) string {
		text := make([]byte, bytes)
		for i := range text {
			text[i] = byte(random.IntN(256))
		}
		return base64.StdEncoding.EncodeToString(text)
	}
	var all []Secret
	for i := range 300 {
		text := word(18)
		if i%10 == 0 {
			text = "-----BEGIN PRIVATE KEY-----\n"
			for range 60 {
				text += word(48) + "\n"
			}
			text += "-----END PRIVATE KEY-----\n"
		}
		all = append(all, New(text))
	}
	return all
}

func BenchmarkNewRedactor(b *testing.B) {
	all := manySecrets()
	for b.Loop() {
		NewRedactor(all...)
	}
}

// The time for a line must not depend on the number of secrets.
func BenchmarkLine(b *testing.B) {
	for name, r := range map[string]Redactor{"none": {}, "one": NewRedactor(New("hunter2")), "many": NewRedactor(manySecrets()...)} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				r.Text(`{"progress":{"node":"web","text":"copying path '/nix/store/0123456789abcdfghijklmnpqrsvwxyz-x' from \"https://cache.example.org\", 100%"}}` + "\n")
			}
		})
	}
}

// Whatever part of a long secret a text has, little of it remains.
func TestParts(t *testing.T) {
	all := manySecrets()
	var alike strings.Builder
	for i := range 40 {
		fmt.Fprintf(&alike, "key%04dabcdefghijklmnopqrstuvwxyz0123456789ABCDEFGHIJKLMNOPQRSTUV\n", i)
	}
	parts(t, NewRedactor(append(all, New(alike.String()))...), all[0].Reveal(), 4)
	parts(t, NewRedactor(New(alike.String())), alike.String(), pieceLength)
}

func parts(t *testing.T, r Redactor, key string, most int) {
	t.Helper()
	quoted, _ := json.Marshal(key)
	var wrapped strings.Builder
	for code := base64.StdEncoding.EncodeToString([]byte("a" + key)); code != ""; {
		n := min(76, len(code))
		wrapped.WriteString(code[:n] + "\n")
		code = code[n:]
	}
	for name, text := range map[string]string{
		"as it is": key, "JSON": string(quoted), "cut off": key[len(key)/3 : len(key)*2/3], "a terminal's": strings.ReplaceAll(key, "\n", "\r\n"),
		"a column": strings.ReplaceAll(key, "\n", "\n  | "), "base64": base64.URLEncoding.EncodeToString([]byte(key)), "wrapped base64": wrapped.String(),
	} {
		got := r.Text(text)
		for _, word := range strings.FieldsFunc(strings.ReplaceAll(got, Mark, " "), func(r rune) bool { return !inCode(byte(r)) }) {
			if len(word) > most {
				t.Errorf("%s: %q is left", name, word)
				break
			}
		}
	}
}

// A secret that repeats itself matches at every place of a text that does so too. The work must still grow only linearly.
func TestRepetition(t *testing.T) {
	for _, unit := range []string{"-", `\`, "%25", "a", "\n", "\xff", "'", `\u00`, "aaaa \n---%\n", "aaaa…"} {
		matchedBytes := func(repeats int) (sum int) {
			secret := strings.Repeat(unit, repeats)
			r, text := NewRedactor(New(secret)), secret+"x"+secret
			if strings.Contains(unit, "a") && len(r.Text(text)) > 100 {
				t.Errorf("%q: %d bytes are left", unit, len(r.Text(text)))
			}
			for _, found := range r.find(text) {
				sum += found.to - found.from
			}
			return sum
		}
		if once, twice := matchedBytes(240), matchedBytes(480); twice > 3*once {
			t.Errorf("%q: twice the length takes the matches from %d to %d bytes", unit, once, twice)
		}
	}
}

// Otherwise each failed match would read all of them.
func TestEndlessBackslashesAreNoEscape(t *testing.T) {
	text := "Zq81" + strings.Repeat(`\`, mostBackslashes+1) + `"Xw`
	if got := NewRedactor(New(`Zq81"Xw`)).Text(text); got != text {
		t.Errorf("got %q", got)
	}
}

// ps and others cut a line without a mark.
func TestEndsOfAToken(t *testing.T) {
	const token = "demo_9fQ2mZx7Lp0aVt4RbN8cYw3KdE6hJs1UgT5oXiAq"
	r := NewRedactor(New(token))
	for n := 24; n <= len(token); n++ {
		if got := r.Text(token[:n] + " " + token[len(token)-n:]); got != Mark+" "+Mark {
			t.Errorf("%d characters: %s", n, got)
		}
	}
}
