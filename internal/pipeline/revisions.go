package pipeline

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/checkout"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// EarlierRevision is a commit of a local flake that may still evaluate when the working tree doesn't.
type EarlierRevision struct {
	// Flake refers to the flake at this commit, without an attribute.
	Flake, Commit string
	// Deployed is when it was last deployed from here; zero if the reports don't say so.
	Deployed time.Time
}

// recentCommits is how far back from HEAD [EarlierRevisions] goes. Each commit that is tried costs an evaluation.
const recentCommits = 5

// EarlierRevisions returns the commits to try for a flake that doesn't evaluate: the last one that was deployed, then the
// newest ones. There are none unless the flake is in a local git repository.
func EarlierRevisions(ctx context.Context, d Deployer, flake string, histories ...History) (all []EarlierRevision) {
	git, at := localGit(ctx, d, flake)
	if git == nil {
		return nil
	}
	add := func(commit string, deployed time.Time) {
		if !slices.ContainsFunc(all, func(r EarlierRevision) bool { return r.Commit == commit }) {
			all = append(all, EarlierRevision{at(commit), commit, deployed})
		}
	}
	for _, h := range histories {
		if revision, when := h.lastDeployed(); revision != nil {
			add(revision.Commit, when)
		}
	}
	for _, commit := range git.Recent(ctx, recentCommits) {
		add(commit, time.Time{})
	}
	return all
}

// localGit returns the repository of a flake, and a function that refers to the flake at a commit. The repository is nil unless
// the flake is in one on this machine.
func localGit(ctx context.Context, d Deployer, flake string) (git *checkout.Checkout, at func(commit string) string) {
	dir, query, _ := strings.Cut(flake, "?")
	for _, scheme := range []string{"git+file://", "git+file:", "path:"} {
		dir = strings.TrimPrefix(dir, scheme)
	}
	parameters, _ := url.ParseQuery(query)
	dir, _ = filepath.Abs(filepath.Join(d.Path(dir), parameters.Get("dir")))
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return nil, nil
	}
	git = &checkout.Checkout{Local: d.Local(), Dir: flakeRoot(real(dir))}
	top, prefix, shallow := git.Place(ctx)
	if top == "" {
		return nil, nil
	}
	return git, func(commit string) string {
		ref := "git+file://" + (&url.URL{Path: top}).EscapedPath() + "?rev=" + commit
		if prefix != "" {
			ref += "&dir=" + (&url.URL{Path: prefix}).EscapedPath()
		}
		if shallow {
			ref += "&shallow=1"
		}
		if parameters.Has("submodules") {
			ref += "&submodules=" + parameters.Get("submodules")
		}
		return ref
	}
}

// findEarlierMaps lets a rollback's advice refer to the map at another commit.
func (p *Pipeline) findEarlierMaps(ctx context.Context) error {
	if p.source.Repository == "" {
		return nil
	}
	flake, attribute, _ := strings.Cut(p.Map.Ref, "#")
	if git, at := localGit(ctx, p.Deployer, flake); git != nil {
		p.source.MapAt = func(commit string) string { return strings.TrimSuffix(at(commit)+"#"+attribute, "#") }
	}
	return nil
}

// atRevision returns a reference to the run's map at a revision such as origin/main, and the revision's commit.
func (r Request) atRevision(ctx context.Context, revision string) (ref, commit string, err error) {
	flake, attribute, _ := strings.Cut(r.Source.Ref, "#")
	if _, err := r.Local().Find("git"); err != nil {
		return "", "", UsageError{fmt.Errorf("%q is not a generation's number, and comparing revisions needs git; install git, or add it to the PATH", revision)}
	}
	git, at := localGit(ctx, r.Deployer, flake)
	if git == nil {
		return "", "", UsageError{fmt.Errorf("%q is not a generation's number, and revisions can be compared only for a flake in a git repository on this machine", revision)}
	}
	commit, name, err := git.Resolve(ctx, revision)
	if err != nil {
		return "", "", err
	}
	if name != revision {
		r.Out.Say("note: this clone has no %s, so using %s", revision, name)
	}
	return strings.TrimSuffix(at(commit)+"#"+attribute, "#"), commit, nil
}

// obstacleOf is [checkout.Checkout.Obstacle] for the repository of a map.
func obstacleOf(ctx context.Context, d Deployer, ref string, commits ...string) string {
	flake, _, _ := strings.Cut(ref, "#")
	git, _ := localGit(ctx, d, flake)
	if git == nil {
		return ""
	}
	return git.Obstacle(ctx, slices.Compact(commits)...)
}

// revisionName names the commit of a node's system; empty without one.
func (p *Pipeline) revisionName(node string) string {
	return (&host.Stamp{Revision: p.source.Revisions[node]}).RevisionName()
}

// lastDeployed returns the revision of the newest run that deployed a host successfully; nil if there is none. If that
// had uncommitted changes, its commit is not what the hosts got, and HEAD is at least as close to them.
func (h History) lastDeployed() (*host.Revision, time.Time) {
	if h.runs == nil {
		return nil, time.Time{}
	}
	for run := range h.runs {
		deployed := slices.ContainsFunc(run.Results, func(r report.Result) bool { return r.Verdict.Good() })
		if !deployed || !run.Revision.Valid() || effect(run.Goal) != changes {
			continue
		}
		if run.Revision.Dirty {
			break
		}
		return run.Revision, run.Time
	}
	return nil, time.Time{}
}
