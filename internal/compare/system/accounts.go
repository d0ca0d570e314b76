package system

import (
	"context"
	"maps"
	"path"
	"slices"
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

// BeforeAccounts returns the texts of all that runs before NixOS writes the accounts, with the scripts and settings that they name,
// such as the manifest of sops-nix's secrets for users.
func (s *System) BeforeAccounts(ctx context.Context) (string, error) {
	activation, _, _ := strings.Cut(s.Files[Activate], "-"+AccountsFile)
	texts := []string{activation}
	for _, name := range slices.Sorted(maps.Keys(s.Services)) {
		if service := s.Services[name]; slices.Contains(service.Settings.Words("Before"), "userborn.service") {
			texts = append(texts, service.Text())
		}
	}
	ownPaths := strings.NewReplacer("$systemConfig", s.Toplevel, "${systemConfig}", s.Toplevel)
	var seen []string
	latest := texts
	for range mostScripts {
		named := lists.Without(lists.Union(s.filesIn(ownPaths.Replace(strings.Join(latest, "\n")))), seen)
		// The accounts themselves name the file of each password, but don't write it.
		named = slices.DeleteFunc(named, func(file string) bool {
			return strings.HasSuffix(file, "-"+AccountsFile) || file == path.Join(s.Toplevel, Activate)
		})
		if len(named) == 0 {
			break
		}
		contents, err := s.Store.Read(ctx, named, files.MostText)
		if err != nil {
			return "", err
		}
		latest = lists.Map(lists.Filter(contents, isText), func(c files.Content) string { return c.Text })
		seen, texts = append(seen, named...), append(texts, latest...)
	}
	return strings.Join(texts, "\n"), nil
}
