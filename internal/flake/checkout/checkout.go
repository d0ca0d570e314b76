// Package checkout finds out who deploys which revision of a flake, and asks git whether that revision contains
// the one of another deploy.
package checkout

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/user"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// gitLimit bounds one call of git.
const gitLimit = 30 * time.Second

// Checkout is the repository of a flake on the deployer. Several goroutines may use it.
type Checkout struct {
	Local child.Local
	// Dir is empty if the flake is in no local repository. Then git isn't asked.
	Dir string

	// answers has a func() (string, error) for each call of git: most hosts of a fleet have the same revision.
	answers sync.Map
}

// Deployer says who works here.
func (c *Checkout) Deployer(ctx context.Context) host.Deployer {
	env := func(name string) string { return child.Getenv(c.Local.Env, name) }
	login := cmp.Or(env("USER"), strconv.Itoa(os.Getuid()))
	if u, err := user.Current(); err == nil {
		login = u.Username
	}
	machine, _ := os.Hostname()
	author, _ := c.git(ctx, "config", "user.name")
	return host.Deployer{
		User: host.PlainName(cmp.Or(env("SUDO_USER"), login)), Machine: host.PlainName(machine), Author: host.PlainName(author),
		Actor:      host.PlainName(cmp.Or(env("GITHUB_TRIGGERING_ACTOR"), env("GITHUB_ACTOR"), env("GITLAB_USER_LOGIN"), env("GITLAB_USER_NAME"))),
		Disposable: env("RUNNER_ENVIRONMENT") == "github-hosted" || env("CI_DISPOSABLE_ENVIRONMENT") == "true", // GitLab
		CI:         isCI(env), Link: jobLink(env),
	}
}

// Complete returns the revision that Nix has named; nil if there is none. Nix before 2.17 doesn't name the commit
// below a dirty tree.
func (c *Checkout) Complete(ctx context.Context, r host.Revision) *host.Revision {
	if r.Commit == "" {
		r.Commit, _ = c.git(ctx, "rev-parse", "--verify", "HEAD")
	}
	if !r.Valid() {
		return nil
	}
	return &r
}

// find fails with exit code 1 if the repository doesn't have the commit.
func (c *Checkout) find(ctx context.Context, commit string) error {
	_, err := c.git(ctx, "rev-parse", "--quiet", "--verify", commit+"^{commit}")
	return err
}

func (c *Checkout) git(ctx context.Context, args ...string) (string, error) {
	if c.Dir == "" {
		return "", errors.New("the flake is in no local repository")
	}
	answer, _ := c.answers.LoadOrStore(strings.Join(args, " "), sync.OnceValues(func() (string, error) {
		// Other nodes get the same answer, so the end of the one that asks must not spoil it.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), gitLimit)
		defer cancel()
		// A partial clone would fetch a commit that a host names.
		result, err := c.Local.Run(ctx, child.Command{Name: "git", Args: append([]string{"-C", c.Dir}, args...), Env: []string{"GIT_NO_LAZY_FETCH=1", "GIT_ALLOW_PROTOCOL=none"}})
		return strings.TrimSpace(string(result.Stdout)), err
	}))
	return answer.(func() (string, error))()
}
