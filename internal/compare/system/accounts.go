package system

import (
	"context"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Accounts returns the text of [AccountsFile]; empty if it can't be read. If the activation script doesn't name that file itself, this
// takes the nearest one in the closure, which is the one that a plan shows. That may be a guess, so no danger depends on it.
func (s *System) Accounts(ctx context.Context) string {
	if text := s.Files[AccountsFile]; text != "" {
		return text
	}
	own := lists.Reach([]string{s.Toplevel}, func(p string) []string {
		if p != s.Toplevel && isSystem(p) { // a container or a specialisation
			return nil
		}
		return s.references[p]
	})
	for _, p := range own {
		if !strings.HasSuffix(p, "-"+AccountsFile) {
			continue
		}
		if found, err := s.Store.Read(ctx, []string{p}, files.MostText); err == nil {
			return found[0].Text
		}
		break
	}
	return ""
}
