package vault

import (
	"strings"
	"testing"
)

const (
	locked  = "\x00GITCRYPT\x00\x8f\x12hunter"
	pointer = "version https://git-lfs.github.com/spec/v1\noid sha256:4d7a214614ab2935c943f9e0ff69d22eadbb8f32b1258daaa5e2ca24d17e2393\nsize 12\n"
)

func TestCheckCheckedOut(t *testing.T) {
	firstLine, _, _ := strings.Cut(pointer, "\n")
	for name, tt := range map[string]struct {
		text      string
		isRefused bool
	}{
		"git-crypt's ciphertext":          {locked, true},
		"a pointer":                       {pointer, true},
		"a pointer with CRLF":             {strings.ReplaceAll(pointer, "\n", "\r\n"), true},
		"a pointer with an extension":     {strings.Replace(pointer, "oid", "ext-0-foo sha256:ff\noid", 1), true},
		"a pointer without line breaks":   {strings.ReplaceAll(pointer, "\n", ""), true},
		"the first line of a pointer":     {firstLine + "\n", true},
		"git-crypt's own key":             {"\x00GITCRYPTKEY\x00\x00\x00\x02", false},
		"a binary key":                    {"\x00\x01\xfe", false},
		"a password that names git-crypt": {"GITCRYPT", false},
		"an archive of such files":        {"secrets/\x00" + locked + pointer, false},
		"a text about Git LFS":            {firstLine + "\ntoken hunter2\n", false},
	} {
		if err := checkCheckedOut([]byte(tt.text)); (err != nil) != tt.isRefused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
