package redact

import (
	"fmt"
	"io"
	"net/url"
	"strings"
	"testing"
)

// A program prints one very long line, such as minified JSON, and the pipe cuts it inside a secret.
func TestSecretAcrossTheEndOfTheBuffer(t *testing.T) {
	const secret = "k9/Xq2+mZ7&w"
	for _, printed := range []string{secret, url.QueryEscape(secret)} {
		for cut := range len(printed) + 1 {
			for place, layout := range map[string]struct{ before, first, second string }{
				"at the end of a write":      {strings.Repeat(".", mostHeld+1), printed[:cut], printed[cut:]},
				"where the held part begins": {strings.Repeat(".", mostHeld), printed + strings.Repeat(".", reach-cut), ""},
			} {
				var out strings.Builder
				w := NewRedactor(New(secret)).Writer(&out)
				fmt.Fprint(w, layout.before+layout.first)
				if out.Len() == 0 {
					t.Error("an endless line would be held back for ever")
				}
				fmt.Fprint(w, layout.second)
				err := w.Close()
				if want := layout.before + strings.Replace(layout.first+layout.second, printed, Mark, 1); err != nil || out.String() != want {
					t.Errorf("%s, cut at %d %s: got %q (%v)", printed, cut, place, strings.Trim(out.String(), "."), err)
				}
			}
		}
	}
}

func TestLinesAppearAsSoonAsTheyEnd(t *testing.T) {
	var out strings.Builder
	w := NewRedactor(New("hunter2")).Writer(&out)
	for _, tt := range []struct{ write, shown string }{
		{"starting", ""},
		{"\n", "starting\n"},
		{"one\ntwo\nusing hun", "one\ntwo\n"},
		{"ter2\nnext", "using " + Mark + "\n"},
	} {
		out.Reset()
		n, err := io.WriteString(w, tt.write)
		if n != len(tt.write) || err != nil || out.String() != tt.shown {
			t.Errorf("after %q: shown %q (%d, %v), want %q", tt.write, &out, n, err, tt.shown)
		}
	}
}

// Each program quotes a character of a password in its own way. Another character there makes it another word.
func TestHowProgramsQuoteAPassword(t *testing.T) {
	for _, tt := range []struct{ by, char, quoted, another string }{
		{"a URL", "@", "%40", "%41"},
		{"a URL within a URL", "@", "%2540", "%2640"},
		{"a URL with UTF-8", "ß", "%c3%9F", "%c3%9E"},
		{"a web form", " ", "+", "-"},
		{"an error page", "<", "&lt;", "&gt;"},
		{"an error page, by number", `"`, "&#34;", "&#35;"},
		{"Go's JSON", "<", `\u003c`, `\u003e`},
		{"Python's JSON", "🔑", `\ud83d\udd11`, `\ud83d\udd12`},
		{"PHP's JSON", "/", `\/`, "_"},
		{"JSON within JSON", `"`, `\\\"`, `\\\'`},
		{"JSON within a URL", `"`, "%5C%22", "%5C%23"},
		{"a tab in JSON", "\t", `\t`, "t"},
		{"a tab beside other escapes", "\t", `\t`, `\n`},
		{"systemd", "-", `\x2d`, `\y2d`},
		{"a null byte in C", "\x00", `\000`, `\xyz`},
		{"a backslash before a tab in JSON", "\\\t", `\\\t`, `\\\n`},
		{"a backslash in a URL", `\"`, "%5C%22", "A5C%22"},
		{"a form with another character", "@", "%40", "+"},
		{"a terminal", "\n", "\r\n", "\r"},
		{"Go's JSON of Latin-1", "\xdf\xdf", "\uFFFD\uFFFD", "??"},
		{"Python's JSON within JSON", "🔑", `\\ud83d\\udd11`, `\ud83d\xdd11`},
		{"a decoder that meets UTF-8", "ß", "ß", "\uFFFD"},
		{"no program", "@", "@", "\r\n"},
		{"Python's bytes", "ß", `\xc3\x9f`, `\xc3\x9e`},
		{"git", "ß", `\303\237`, `\303\236`},
		{"coreutils", "ß", `'$'\303\237''`, `'$'\303\236''`},
		{"bash -x", "'", `'\''`, `\"`},
		{"Python's shlex", "'", `'"'"'`, `"`},
		{"a decoder that meets Latin-1", "\xdf", "\uFFFD", "?"},
	} {
		r := NewRedactor(New("Qz7" + tt.char + "k9W"))
		line := "got Qz7" + tt.quoted + "k9W"
		if got := r.Text(line); got != "got "+Mark {
			t.Errorf("%s: got %q", tt.by, got)
		}
		if other := "got Qz7" + tt.another + "k9W"; r.Text(other) != other {
			t.Errorf("%s: %q is hidden", tt.by, other)
		}
		for end := len("got "); end < len(line); end++ {
			if got := r.Text(line[:end]); !strings.HasPrefix(got, "got ") {
				t.Errorf("%s: the cut line %q becomes %q", tt.by, line[:end], got)
			}
		}
		if strings.TrimSpace(tt.char) == "" {
			continue
		}
		if got := NewRedactor(New("Qz7k9W" + tt.char)).Text("got Qz7k9W" + tt.quoted); strings.Contains(got, "k9W") {
			t.Errorf("%s, at the end of the output: got %q", tt.by, got)
		}
	}
}

// hiding takes a text whose secret is in «», and returns it as it is printed and as it must be shown.
func hiding(text string) (printed, shown string) {
	before, rest, found := strings.Cut(text, "«")
	if !found {
		return text, text
	}
	secret, after, _ := strings.Cut(rest, "»")
	return before + secret + after, before + Mark + after
}

func TestWhereASettingsValueEnds(t *testing.T) {
	for _, line := range []string{
		`ExecStart=sh -c "app --token=\"«hunter two»\" --port 80"`,
		`{"config": "password=\"«hun\\ter»\" user=app"}`,
		`app --password «hunter\ two» --port 80`,
		`app --password=«-hunter» --port 80`,
		`{"password": «123456», "port": 80}`,
		`password=«hunter\»`,
		"password=«hunter\\»\n",
		`password="«token=hunter»"`,
		`dbPass=«hunter»`,
		`passwd=«hunter»`,
		`PWD=work`,
		`password=`,
	} {
		printed, want := hiding(line)
		if got := Credentials(printed); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestHowMuchOfALineIsHidden(t *testing.T) {
	const token = "Aa1Bb2Cc3Dd4Ee5Ff6Gg7Hh8Ii9Jj0Kk1Ll2Mm3Nn4Oo5Pp6Qq7Rr8Ss9Tt0Uu1Vv2Ww3Xx4"
	for _, tt := range []struct{ name, secret, line string }{
		{"a short one counts only as a word", "417", "«417» a417 417z A417 417Z 0417 4179 ß417"},
		{"also at the end", "417", "pin «417»"},
		{"four characters count anywhere", "4173", "pin«4173»x"},
		{"a short line of a file", "user\n  Zq81\n----\n", "users ---- [«Zq81»]"},
		{"a longer line of a file", "user\nZq81Xw92\n", "a«Zq81Xw92»b"},
		{"the middle of a token", token, "[«" + token[20:52] + "»]"},
		{"a beginning that we have cut off", token, "got «Aa1B»" + Cut},
		{"an end that we have cut off", token, Cut + "«3Xx4» failed"},
		{"the same letters without a cut", token, "3Xx4 and Aa1B"},
		{"a terminal's line ends", "a1\nZq81Xw92", "[«a1\r\nZq81Xw92»]"},
		{"a file from Windows", "a1\r\nZq81Xw92", "[«a1\r\nZq81Xw92»]"},
		{"a progress line before it", "-Zq81Xw92", "50%\r«-Zq81Xw92»"},
		{"a backslash in a URL", `\Zq81`, "«%5CZq81»"},
		{"quoted by coreutils", "aßZq81", `'«a'$'\303\237''Zq81»'`},
		{"basic authentication", "hunter22", "Basic YW5uO«mh1bnRlcjIy» sent"},
		{"base64 with padding", "hunter2", "«aHVudGVyMg»=="},
		{"a short one in braces", "417", "{«417»}"},
		{"a short one in base64", "417", "«NDE3»"},
		{"base64 in quotes", "hunter222", "“«aHVudGVyMjIy»”"},
		{"base64 whose last character is a plus", "hunter22?o", "«aHVudGVyMjI/b+»A="},
		{"base64 for URLs", "ab>cd?efg", "«YWI-Y2Q_ZWZn»"},
		{"another code with a minus", "ab>cd?efg", "[YWI-Y2Q-ZWZn]"},
		{"another code with an underscore", "ab>cd?efg", "[YWI_Y2Q_ZWZn]"},
		{"one line of a file in base64", "user\nhunter222\nmore\n", "[«aHVudGVyMjIy»]"},
		{"a file of short lines", "a1\nb2\nc3", "[«a1\nb2\nc3»] b2"},
		{"a line after an empty one", "user\n\nZq81Xw92\n", "[«Zq81Xw92»]"},
		{"a line in another script", "user\nпп\n", "[«пп»]"},
		{"a line of dashes", "user\n--------\n", "[--------]"},
		{"a short line after one in another script", "user\nпп\na-b-c\n", "[«a-b-c»]"},
		{"only the end of a password", "a-b-Zq81", "[Zq81]"},
		{"a binary key", strings.Repeat("\x01\x02\x03", 20), "[«" + strings.Repeat("\x01\x02\x03", 20) + "»]"},
		{"a long password with many symbols, in a URL", strings.Repeat("a1/b2+c3&", 7), "[«" + strings.Repeat("a1%2Fb2%2Bc3%26", 7) + "»]"},
		{"a long passphrase in Python's JSON", strings.Repeat("пароль", 5), "[«" + strings.Repeat(`\u043f\u0430\u0440\u043e\u043b\u044c`, 5) + "»]"},
		{"its only four letters in a row span two pieces", strings.Repeat("a1/", 7) + "/b2c3" + strings.Repeat("/d4", 10), "«" + strings.Repeat("a1%2F", 7) + "%2Fb2c3" + strings.Repeat("%2Fd4", 10) + "»"},
		{"a long password whose pieces begin with symbols", strings.Repeat("/a+Zq81x", 7), "«" + strings.Repeat("%2Fa%2BZq81x", 7) + "»"},
		{"four characters of a code at the end of a line", "hunter222", "[«aHVu»\n"},
		{"other codes with letters there", "ab>cd?efg", "[YWIxY2Q/ZWZn] [YWI+Y2QxZWZn]"},
		{"the end of a password that we have quoted and cut", "Zq81" + strings.Repeat("<a", 10), Cut + "«" + strings.Repeat(`\u003ca`, 9) + "»"},
		{"the middle of a token before a cut", token, "[«" + token[20:32] + "»" + Cut},
		{"another word with its letters before a cut", "a-Zq81Xw92", "[Zq81" + Cut},
		{"four characters before a cut escape", "Zq81/Xw92", "[«Zq81%2»" + Cut},
		{"two apostrophes after an escape", `Zq81"''x`, `[«Zq81\"''x»]`},
		{"an escaped apostrophe before an empty string", `Zq81'`, `[«Zq81\'»'']`},
		{"an empty string after it", "Zq81", "[«Zq81»'']"},
		{"base64 before a cut", "hunter22", "YW5uO«mh1bnRlcjIy»" + Cut},
		{"a dollar sign between apostrophes", "a'$'\tZq81", `[«a'$'\tZq81»]`},
		{"a number is not rewritten", "1e3", "1000"},
		{"two short lines", "a1\nZq81Xw92", "[«a1\nZq81Xw92»]"},
		{"48 bytes of short lines", strings.Repeat("a1\n", 15) + "b2c", "[«" + strings.Repeat("a1\n", 15) + "b2c»]"},
		{"a wrapped code in a later line", "hunter222", "the key:\n«aHVudG»\nnext"},
		{"a word that only begins like it, and is cut off", "Zq81Xw92", "Zq81ab" + Cut},
		{"one letter before a cut", "a-b-c", "got a" + Cut},
		{"a backslash near its beginning", `a\Zq81`, `[«a\\Zq81»]`},
		{"a quote near its beginning", `a"Zq81`, `[«a\"Zq81»]`},
		{"a URL without a password", "unused", "https://example.org/?page=2 ann@example.org"},
	} {
		printed, want := hiding(tt.line)
		if got := NewRedactor(New(tt.secret)).Text(printed); got != want {
			t.Errorf("%s: got %q, want %q", tt.name, got, want)
		}
	}
}

func TestShortenedCountsCharacters(t *testing.T) {
	for text, want := range map[string]string{"größe": "größe", "größer": "größe" + Cut} {
		if got := Shortened(text, 5); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
