package redact

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"
)

func randomBytes(size int) string {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return string(data)
}

func wrapped(text string, width int) string {
	return string(bytes.Join(slices.Collect(slices.Chunk([]byte(text), width)), []byte("\n"))) + "\n"
}

func TestWhatIsALargeBinary(t *testing.T) {
	const size = 2 * largeBinary
	for name, tt := range map[string]struct {
		text string
		want bool
	}{
		"a keystore":             {randomBytes(size), true},
		"an archive of texts":    {strings.Repeat("password\n", size) + strings.Repeat("\x00", size), true},
		"a key":                  {randomBytes(64), false},
		"short, indented lines":  {strings.Repeat("\ta\r\n", size), false},
		"text in Windows-1251":   {strings.Repeat("\xef\xe0\xf0\xee\xeb\xfc ", size), false},
		"text with a stray byte": {strings.Repeat("password\n", size) + "\x00", false},
	} {
		if got := isLargeBinary(tt.text); got != tt.want {
			t.Errorf("%s: expected %v, got %v", name, tt.want, got)
		}
	}
}

func TestALargeBinaryIsHidden(t *testing.T) {
	secret := randomBytes(48*76*3) + "\x00db_password=Zq81Xw92\x00" + strings.Repeat("\x00", 500)
	r := NewRedactor(New(secret))
	code := func(before string) string { return base64.StdEncoding.EncodeToString([]byte(before + secret)) }
	for name, printed := range map[string]string{
		"as it is": secret, "a part": secret[1000:1063], "in a log": strings.ToValidUTF8(secret, "\uFFFD"), "in an answer": OneLine(secret),
		"in base64": code(""), "after one byte": code("a"), "after two": code("ab"), "a password in it": "Zq81Xw92",
	} {
		if got := r.Text(printed); len(strings.ReplaceAll(got, Mark, "")) > 4 {
			t.Errorf("%s: %d of %d bytes are left", name, len(got), len(printed))
		}
	}
	for name, tt := range map[string]struct {
		printed     string
		percentLeft int
	}{
		"base64":  {wrapped(code("")[:64*76], 76), 0},
		"openssl": {wrapped(code("")[:64*76], 64), 0},
		"cat":     {secret, 5},
		"Nix":     {Plain(secret), 10},
	} {
		left := 0
		for line := range strings.Lines(tt.printed) {
			left += len(strings.TrimSpace(strings.ReplaceAll(r.Text(line), Mark, "")))
		}
		if left*100 > tt.percentLeft*len(tt.printed) {
			t.Errorf("line by line from %s: %d of %d bytes are left", name, left, len(tt.printed))
		}
	}
	if r.latest[0] > 0 {
		t.Error("some pieces need a search of their own in each line of output")
	}
}

// bundle returns certificates in PEM. Their last lines have every length.
func bundle(size int) (text string) {
	data := randomBytes(size)
	for i := 0; len(text) < size-2000; i++ {
		code := base64.StdEncoding.EncodeToString([]byte(data[len(text):][:963+i%46]))
		text += "-----BEGIN CERTIFICATE-----\n" + wrapped(code, 64) + "-----END CERTIFICATE-----\n"
	}
	return text
}

func TestNoLineOfALargeTextIsShown(t *testing.T) {
	pem := bundle(2 * largeText)
	asJSON, _ := json.Marshal(map[string]string{"chain": pem})
	for name, secret := range map[string]string{
		"PEM": pem, "from Windows": strings.ReplaceAll(pem, "\n", "\r\n"), "in YAML": "chain: |\n  " + strings.ReplaceAll(pem, "\n", "\n  "),
		"in JSON": string(asJSON), "in a variable": "CHAIN=" + strconv.Quote(pem),
	} {
		r := NewRedactor(New(secret))
		for line := range strings.Lines(pem) {
			if got := r.Text(line); got != Mark+"\n" {
				t.Fatalf("%s: %q is left of %q", name, got, line)
			}
		}
		for _, printed := range []string{secret, strconv.Quote(secret), OneLine(secret)} {
			if left := strings.ReplaceAll(r.Text(printed), Mark, ""); strings.ContainsFunc(left, unicode.IsUpper) {
				t.Errorf("%s: %.100q is left", name, left)
			}
		}
	}
}

func TestALargeTextIsHiddenInBase64(t *testing.T) {
	secret := wrapped(hex.EncodeToString([]byte(randomBytes(largeText))), 64)
	r, code := NewRedactor(New(secret)), base64.StdEncoding.EncodeToString([]byte(secret))
	for line := range strings.Lines(wrapped(code, 76) + wrapped(code, 64) + code[len(code)-12:]) {
		if got := r.Text(line); len(strings.Trim(got, Mark[:1]+"=\n")) > 1 {
			t.Fatalf("%q is left of %q", got, line)
		}
	}
}

func TestTheValuesOfALargeTextAreHidden(t *testing.T) {
	var secret strings.Builder
	values := strings.Fields(wrapped(hex.EncodeToString([]byte(randomBytes(largeText))), 16))
	for i, value := range values {
		fmt.Fprintf(&secret, "PASSWORD_%d=%s\n", i, value)
	}
	r := NewRedactor(New(secret.String() + "ann\tZq81Xw92\n"))
	for _, value := range append(values, "ann        Zq81Xw92") {
		if got := r.Text("bad: " + value); got != "bad: "+Mark {
			t.Fatalf("got %q", got)
		}
	}
}

func TestALargeTextHasFewPieces(t *testing.T) {
	secret := New(bundle(8 * largeText))
	r := NewRedactor(secret)
	if most := len(secret.Reveal()) / 3; len(r.pieces)+len(r.begins) > most {
		t.Errorf("expected at most %d pieces and halves, got %d and %d", most, len(r.pieces), len(r.begins))
	}
}

// BenchmarkSecretAtTheLimit compares secrets of 1 MiB with a password. MB-kept is what the redactor holds for the whole run.
func BenchmarkSecretAtTheLimit(b *testing.B) {
	const limit = 1 << 20
	for name, secret := range map[string]string{
		"password": "Zq81Xw92",
		"keystore": randomBytes(limit),
		"padded":   randomBytes(limit/2) + strings.Repeat("\x00", limit/2),
		"text":     wrapped(base64.StdEncoding.EncodeToString([]byte(randomBytes(limit*3/4))), 64)[:limit],
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			var r Redactor
			before := heapInUse()
			for b.Loop() {
				r = NewRedactor(New(secret))
			}
			b.ReportMetric(heapInUse()-before, "MB-kept")
			runtime.KeepAlive(r)
		})
	}
}

func heapInUse() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc) / 1e6
}
