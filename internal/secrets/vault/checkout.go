package vault

import (
	"bytes"
	"errors"
	"regexp"
)

// gitCryptHeader begins each file that git-crypt has encrypted. Its key files, which are real secrets, begin with "\x00GITCRYPTKEY".
const gitCryptHeader = "\x00GITCRYPT\x00"

// lfsPointer matches a pointer of Git LFS, also after a command has taken only its first line or removed its line breaks.
var lfsPointer = regexp.MustCompile(`^version https://git-lfs\.github\.com/spec/v1\s*($|ext-\d|oid sha256:)`)

// checkCheckedOut refuses what git leaves in a working tree when the filter that would restore a file's content hasn't run.
func checkCheckedOut(text []byte) error {
	switch {
	case bytes.HasPrefix(text, []byte(gitCryptHeader)):
		return errors.New("it is still encrypted with git-crypt; run git-crypt unlock in its repository")
	case lfsPointer.Match(text):
		return errors.New("it is only a Git LFS pointer; run git lfs pull in its repository")
	}
	return nil
}
