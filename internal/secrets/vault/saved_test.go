package vault

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input/inputtest"
)

// Keys and armored files may have any form. The secret itself keeps every byte.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	const text = "\ufeff hunter2\x00 \r\n\r"
	key := newKey(t)
	keyFiles := inputtest.Files("# created today\n" + key.String() + "\n")
	for form, file := range inputtest.Files(encrypted(t, text, true, key.Recipient())) {
		p := newPlace(t)
		p.write(".config/sops/age/keys.txt", keyFiles[form])
		r := reader{local: p.local, keys: NewKeys(t.Context(), p.local).ring}
		for _, source := range []nodemap.Source{{Age: p.write("a.age", file)}, {File: p.write("plain", text)}} {
			if got, err := r.read(t.Context(), source); err != nil || got.Reveal() != text {
				t.Errorf("%s, %s: got %q, %v", form, source, got.Reveal(), err)
			}
		}
	}
	converted := strings.ReplaceAll(encrypted(t, text, false, key.Recipient()), "\n", "\r\n")
	if _, err := (keyring{}).decrypt("a.age", []byte(converted)); err == nil || !strings.Contains(err.Error(), "line ends of Windows") {
		t.Errorf("a binary file that git has converted: %v", err)
	}
}
