package pipeline

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// refusedFetch explains an evaluation that fails because git could not fetch. git or its ssh says so in a line of Nix's output.
// Nix goes on with what it has cached, and its error then names a missing branch or revision.
type refusedFetch struct {
	mu      sync.Mutex
	refusal string   // the last line about a refused login
	others  []string // the other lines, each once
	// client and clientConfig are set before Nix runs.
	client       *ssh.Client
	clientConfig string
}

// hear takes a line of Nix's output.
func (r *refusedFetch) hear(line string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	line = strings.TrimSpace(line)
	switch {
	case ssh.IsRefusal(line):
		r.refusal = line
	case len(r.others) == 3 || slices.Contains(r.others, line):
	case strings.HasPrefix(line, "fatal: ") || ssh.IsFailure(line):
		r.others = append(r.others, line)
	}
}

// aboutGit matches Nix's errors about a repository.
var aboutGit = regexp.MustCompile(`git\+ssh://|\bGit (?:re|input)|fetch git repository|program 'git'`)

// advice returns the lines to add to an error of Nix; empty if no failed fetch explains it.
func (r *refusedFetch) advice(ctx context.Context, nixError string) string {
	r.mu.Lock()
	refusal, others := r.refusal, r.others
	r.mu.Unlock()
	switch {
	case refusal == "" && len(others) == 0, !aboutGit.MatchString(nixError):
		return ""
	case refusal == "":
		return "\n" + advice.FailedFetch(others)
	}
	return "\n" + advice.RefusedFetch(r.client.WhyGitRefused(ctx, r.clientConfig, refusal, nixError))
}

// explain adds the advice to an error, which may be nil.
func (r *refusedFetch) explain(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if more := r.advice(ctx, err.Error()); more != "" {
		return fmt.Errorf("%w%s", err, more)
	}
	return err
}
