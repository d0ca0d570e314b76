package input

import (
	"crypto/rand"
	"encoding/binary"
	"io"
	"strings"
	"testing"
	"testing/fstest"
	"testing/iotest"

	"github.com/deploy-ssh/deploy-ssh/internal/util/input/inputtest"
)

func TestDecode(t *testing.T) {
	const text = "pä𝄞 上 \n"
	for _, raw := range []string{text, "\ufeff" + text, inputtest.UTF16(binary.LittleEndian, "\ufeff"+text), inputtest.UTF16(binary.BigEndian, "\ufeff"+text)} {
		if got := string(Decode([]byte(raw))); got != text {
			t.Errorf("%q: got %q", raw, got)
		}
		if got, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(raw)))); err != nil || string(got) != text {
			t.Errorf("%q as a stream: got %q, %v", raw, got, err)
		}
	}
}

// A password need not be UTF-8.
func TestDecodeKeepsOtherBytes(t *testing.T) {
	for _, raw := range []string{"", "a", "p\xe4ss\x00\xff"} {
		if got := string(Decode([]byte(raw))); got != raw {
			t.Errorf("%q: got %q", raw, got)
		}
	}
}

func TestLines(t *testing.T) {
	const clean = "a b\nc d\n"
	forms := inputtest.Files(clean)
	forms["two files with marks"] = "\ufeffa b\n\ufeffc d\n"
	forms["from a web page"] = "a\u00a0b\u200b\nc d\n"
	for name, raw := range forms {
		got := Lines(raw)
		if strings.Trim(got, "\n")+"\n" != clean {
			t.Errorf("%s: got %q", name, got)
		}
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
