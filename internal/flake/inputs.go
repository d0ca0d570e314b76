package flake

import (
	"context"
	"os"
	"path/filepath"

	"github.com/tidwall/gjson"
)

// HasInput reports whether the flake is known to have an input of this name. Only a folder on this machine can tell.
func (s *Session) HasInput(ctx context.Context, name string) bool {
	f, isLocal := s.folder(ctx)
	if !isLocal {
		return false
	}
	text, err := os.ReadFile(filepath.Join(f.top, f.prefix, f.parameters.Get("dir"), "flake.lock"))
	if err != nil {
		return false
	}
	lock := gjson.ParseBytes(text)
	root := lock.Get("nodes").Map()[lock.Get("root").String()]
	return root.Get("inputs").Map()[name].Exists()
}
