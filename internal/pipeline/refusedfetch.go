package pipeline

import (
	"context"
	"fmt"
	"regexp"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
)

// refusedFetch explains an evaluation that fails because git's ssh got no login. ssh says so in a line of Nix's output.
// Nix goes on with what it has cached, and its error then names a missing branch or revision.
type refusedFetch struct {
	mu      sync.Mutex
	refusal string // the last such line
	// client and clientConfig are set before Nix runs.
	client       *ssh.Client
	clientConfig string
}

// hear takes a line of Nix's output.
func (r *refusedFetch) hear(line string) {
	if ssh.IsRefusal(line) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.refusal = line
	}
}

// aboutGit matches Nix's errors about a repository.
var aboutGit = regexp.MustCompile(`ssh://|\bGit (?:re|input)|program 'git'`)

// advice returns the lines to add to an error of Nix; empty if no refusal explains it.
func (r *refusedFetch) advice(ctx context.Context, nixError string) string {
	r.mu.Lock()
	refusal := r.refusal
	r.mu.Unlock()
	if refusal == "" || !aboutGit.MatchString(nixError) {
		return ""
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
