package input

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/deploy-ssh/deploy-ssh/internal/util/input/inputtest"
)

func TestDecode(t *testing.T) {
	const text = "pä𝄞 上 \n"
	for _, raw := range []string{text, mark + text, inputtest.UTF16(binary.LittleEndian, mark+text), inputtest.UTF16(binary.BigEndian, mark+text)} {
		if got := string(Decode([]byte(raw))); got != text {
			t.Errorf("%q: got %q", raw, got)
		}
	}
}

func TestLines(t *testing.T) {
	const clean = "a b\nc d\n"
	forms := inputtest.Files(clean)
	forms["PowerShell has added a line"] = "a b\n" + inputtest.UTF16(binary.LittleEndian, "c d\r\n")
	forms["ssh has added a line"] = inputtest.UTF16(binary.LittleEndian, mark+"a b\r\n") + "c d\n"
	forms["two files with marks"] = mark + "a b\n" + mark + "c d\n"
	forms["CR alone, and twice"] = "a b\rc d\r\r\n"
	forms["from a web page"] = "a\u00a0b\u200b\nc d\n"
	for name, raw := range forms {
		got := Lines(raw)
		if strings.Trim(got, "\n")+"\n" != clean || (Flaw(raw) == "") != (got == raw) {
			t.Errorf("%s: got %q, with the flaw %q", name, got, Flaw(raw))
		}
	}
}

func TestKey(t *testing.T) {
	clean := "-----BEGIN OPENSSH PRIVATE KEY-----\n" + strings.Repeat("n", 64) + "\nr+/=\n-----END OPENSSH PRIVATE KEY-----\n"
	forms := inputtest.Files(clean)
	for raw, want := range map[string]string{
		clean:                                 "",
		forms["Notepad"]:                      "a byte order mark",
		forms["CRLF"]:                         "the line ends of Windows (CR)",
		forms["no final newline"]:             "no newline at its end",
		forms["blanks"]:                       "blanks around a line",
		forms["UTF-16LE"]:                     "the encoding UTF-16",
		forms["empty lines"]:                  "other text around the key",
		`"` + clean + `"`:                     "other text around the key",
		strings.ReplaceAll(clean, "\n", " "):  "the whole key in one line",
		strings.ReplaceAll(clean, "\n", `\n`): "the whole key in one line",
		base64.StdEncoding.EncodeToString([]byte(clean)): "base64 around the key",
	} {
		if got, flaw := Key(raw); strings.TrimSpace(got) != strings.TrimSpace(clean) || !strings.HasSuffix(got, "\n") || flaw != want {
			t.Errorf("%q: got %q with the flaw %q, want %q", raw, got, flaw, want)
		}
	}
	const headers = "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nAAAA\n-----END RSA PRIVATE KEY-----\n"
	if got, _ := Key(strings.ReplaceAll(headers, "\n", "\r\n")); got != headers {
		t.Errorf("with headers: got %q", got)
	}
}

func TestLimit(t *testing.T) {
	limit := Limit{"a test", 2048}
	if got, err := limit.Read(strings.NewReader(strings.Repeat("x", 2048))); err != nil || len(got) != 2048 {
		t.Errorf("at the limit: %d bytes, %v", len(got), err)
	}
	if got, err := limit.Read(rand.Reader); got != nil || err == nil || err.Error() != "it has at least 2049 bytes, but the limit for a test is 2 KiB" {
		t.Errorf("without an end: %d bytes, %v", len(got), err)
	}
	file, err := fstest.MapFS{"f": {Data: make([]byte, 5000)}}.Open("f")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := limit.Read(file); err == nil || err.Error() != "it has 5000 bytes, but the limit for a test is 2 KiB" {
		t.Errorf("a file: %v", err)
	}
}
