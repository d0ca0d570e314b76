package flake

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// This file finds the hive.nix in a flake's repository, and the flake in that of a hive.

// neighbours returns a session for questions about the repository's flake, which is nil if there is none. It also reports
// whether the repository has a hive.nix other than the session's own.
func (s *Session) neighbours(ctx context.Context) (flake *Session, hasOtherHive bool) {
	if !s.request.hive {
		repository, isLocal := s.folder(ctx)
		if !isLocal {
			return s, s.answers != nil && s.answers.HasFile(nodemap.Hive)
		}
		return s, repository.hasHive(ctx, "")
	}
	flake = &Session{Evaluator: Evaluator{Runner: s.Runner}, request: Request{Ref: filepath.Dir(s.request.Ref)}}
	repository, _ := flake.folder(ctx)
	hasOtherHive = repository.hasHive(ctx, filepath.Base(s.request.Ref))
	root := repository.flakeRoot()
	if _, err := os.Stat(filepath.Join(root, "flake.nix")); err != nil {
		return nil, hasOtherHive
	}
	if !repository.git {
		root = "path:" + root // Nix must not look for a repository above it
	}
	flake.request = Request{Ref: nodemap.WithAttribute(root), Options: s.request.Options, Args: []string{"--no-write-lock-file"}}
	return flake, hasOtherHive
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
