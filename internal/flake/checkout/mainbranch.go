package checkout

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file finds the remote's main branch without contacting the remote.

// ciVariables name a CI service's default branch, the branch or ref that its job builds, and the job's commit.
var ciVariables = [][3]string{
	{"CI_DEFAULT_BRANCH", "CI_COMMIT_BRANCH", "CI_COMMIT_SHA"},   // GitLab
	{"CI_REPO_DEFAULT_BRANCH", "CI_COMMIT_REF", "CI_COMMIT_SHA"}, // Woodpecker
	{"DRONE_REPO_BRANCH", "DRONE_COMMIT_REF", "DRONE_COMMIT_SHA"},
	{"BUILDKITE_PIPELINE_DEFAULT_BRANCH", "BUILDKITE_BRANCH", "BUILDKITE_COMMIT"},
}

// ciMain returns the name of the main branch according to CI, and the job's commit if the job builds that branch.
func (c *Checkout) ciMain() (name, commit string) {
	env := func(variable string) string { return child.Getenv(c.Local.Env, variable) }
	// GitHub and Forgejo have the name only in the job's event.
	var event struct {
		Repository struct {
			DefaultBranch string `json:"default_branch"`
		}
	}
	text, _ := os.ReadFile(env("GITHUB_EVENT_PATH"))
	_ = json.Unmarshal(text, &event) // without an event, the name stays empty
	name, ref, commit := event.Repository.DefaultBranch, env("GITHUB_REF"), env("GITHUB_SHA")
	for _, service := range ciVariables {
		if env(service[0]) != "" {
			name, ref, commit = env(service[0]), env(service[1]), env(service[2])
		}
	}
	buildsMain := name != "" && strings.TrimPrefix(ref, "refs/heads/") == name
	if !buildsMain || !(&host.Revision{Commit: commit}).Valid() {
		return name, ""
	}
	return name, commit
}

// mainNames are the names that a main branch may have here.
func (c *Checkout) mainNames(ctx context.Context) []string {
	fromCI, _ := c.ciMain()
	fromGit, _ := c.git(ctx, "config", "init.defaultBranch")
	names := []string{"HEAD", "main", "master", "trunk", fromCI, fromGit}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// mainTips returns the commits at which the main branches of all remotes were at the last fetch.
func (c *Checkout) mainTips(ctx context.Context) []string {
	list := []string{"for-each-ref", "--format=%(objectname)"}
	patterns := lists.Map(c.mainNames(ctx), func(name string) string { return "refs/remotes/*/" + name })
	named, _ := c.git(ctx, append(list, patterns...)...)
	tips := strings.Fields(named)
	if bare, _ := c.git(ctx, "rev-parse", "--is-bare-repository"); bare == "true" { // it is the remote, or its mirror
		tips = append(tips, strings.Fields(c.commitOf(ctx, "HEAD"))...)
	}
	ciName, ciCommit := c.ciMain()
	if ciCommit != "" {
		tips = append(tips, ciCommit) // some runners fetch only this commit, and no branch
	}
	if len(tips) > 0 || ciName != "" {
		return slices.Compact(slices.Sorted(slices.Values(tips)))
	}
	// A remote's only branch is its main one, unless the clone has left the others out.
	refspecs, _ := c.git(ctx, "config", "--get-regexp", `^remote\..*\.fetch$`)
	all, _ := c.git(ctx, append(list, "refs/remotes/")...)
	tips = strings.Fields(all)
	if len(tips) == 1 && strings.Contains(refspecs, "*") && c.hasHistory(ctx, tips[0]) {
		return tips
	}
	return nil
}

// isOnMain reports whether the remote's main branch had the commit at the last fetch.
func (c *Checkout) isOnMain(ctx context.Context, commit string) bool {
	return slices.ContainsFunc(c.mainTips(ctx), func(tip string) bool {
		_, err := c.git(ctx, "merge-base", "--is-ancestor", commit, tip)
		return tip == commit || err == nil
	})
}

// ReachedMain returns the committer date of a revision's newest commit on the remote's main branch; zero if git knows of none.
func (c *Checkout) ReachedMain(ctx context.Context, ours *host.Revision) (reached time.Time) {
	if !ours.Valid() {
		return reached
	}
	for _, tip := range c.mainTips(ctx) {
		base, err := c.git(ctx, "merge-base", ours.Commit, tip)
		if err != nil {
			continue
		}
		date, _ := c.git(ctx, "log", "--no-show-signature", "-n", "1", "--format=%ct", base, "--")
		if seconds, err := strconv.ParseInt(date, 10, 64); err == nil && seconds > reached.Unix() {
			reached = time.Unix(seconds, 0)
		}
	}
	return reached
}

// Branch returns [host.Stamp.Branch] for a deploy of this revision. ref is the branch or commit that a remote flake asks for.
func (c *Checkout) Branch(ctx context.Context, ours *host.Revision, ref string) string {
	if !ours.Valid() {
		return ""
	}
	ref = strings.TrimPrefix(ref, "refs/heads/")
	asksForMain := c.Dir == "" && (ref == "" || slices.Contains(c.mainNames(ctx), ref))
	switch {
	case asksForMain || c.isOnMain(ctx, ours.Commit):
		return host.MainBranch
	case c.Dir == "" && ref != ours.Commit:
		return host.PlainName(ref)
	}
	branch, _ := c.git(ctx, "for-each-ref", "--count=1", "--format=%(refname:lstrip=3)", "--points-at", ours.Commit, "refs/remotes/")
	if branch == "" && !c.hasHistory(ctx, ours.Commit) {
		return host.NoBranch
	}
	return host.PlainName(branch)
}
