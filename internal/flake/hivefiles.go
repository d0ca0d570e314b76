package flake

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// This file finds the maps beside a session's that are files: a hive.nix beside a flake, or a flake beside a hive.nix.

var mentionsOurSettings = regexp.MustCompile(`\b(nodes|deploy-ssh)\b`)

// surveyFiles reports whether the repository has a hive.nix and a flake.nix that the session doesn't use. It evaluates
// no flake, because Nix would copy the folder to its store, where everybody could read a hive's key files.
func (s *Session) surveyFiles(ctx context.Context) (hasHive, hasFlake bool) {
	at, ownHive := Session{Evaluator: s.Evaluator, request: s.request}, ""
	if s.request.hive {
		at.request.Ref, ownHive = filepath.Split(s.request.Ref)
	}
	repository, isLocal := at.folder(ctx)
	if !isLocal {
		return s.answers != nil && s.answers.HasFile(nodemap.Hive), false
	}
	flake, err := os.ReadFile(filepath.Join(repository.flakeRoot(), "flake.nix"))
	if s.request.hive && mentionsOurSettings.Match(flake) {
		s.warn("the flake's output `nodes` doesn't apply to %s", s.Map.Ref)
	}
	importsHive := !s.request.hive && s.Map.Tool == "colmena" && strings.Contains(string(flake), "./"+nodemap.Hive)
	return !importsHive && repository.hasHive(ctx, ownHive), s.request.hive && err == nil
}

// hasHive reports whether the folder has a hive.nix, or its repository tracks one. The folder's file own doesn't count.
func (f folder) hasHive(ctx context.Context, own string) bool {
	files := []string{filepath.Join(f.prefix, nodemap.Hive)}
	if f.git {
		tracked, _ := f.ask(ctx, f.top, "ls-files", "-z")
		files = append(files, strings.Split(tracked, "\x00")...)
	}
	return slices.ContainsFunc(files, func(file string) bool {
		if filepath.Base(file) != nodemap.Hive || file == filepath.Join(f.prefix, own) {
			return false
		}
		_, err := os.Stat(filepath.Join(f.top, file))
		return err == nil
	})
}
