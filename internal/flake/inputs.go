package flake

import (
	"os"
	"path/filepath"

	"github.com/tidwall/gjson"
)

// HasInput reports whether the flake is known to have an input of this name. Only a checkout on this machine can tell.
func (s *Session) HasInput(name string) bool {
	if s.Revision.Repository == "" {
		return false
	}
	text, err := os.ReadFile(filepath.Join(s.Revision.Repository, "flake.lock"))
	if err != nil {
		return false
	}
	lock := gjson.ParseBytes(text)
	root := lock.Get("nodes").Map()[lock.Get("root").String()]
	return root.Get("inputs").Map()[name].Exists()
}
