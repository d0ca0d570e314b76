package pipeline

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/tocommit"
)

// This file has what rollback --to COMMIT needs from git, and from the hosts that it hasn't selected.

var hashPrefix = regexp.MustCompile(`^[0-9a-fA-F]{7,64}$`)

// IsHash reports whether a word can be a commit's hash, or its beginning.
func IsHash(word string) bool { return hashPrefix.MatchString(word) }

// searchedCommits is how many commits before and after the target are compared with those that the hosts know.
const searchedCommits = 1000

// resolveCommit finds the commit that --to names. A hash needs no checkout, because the hosts may know it.
func (p *Pipeline) resolveCommit(ctx context.Context) error {
	commit, err := p.findCommit(ctx, p.Back.Commit)
	if err != nil {
		return UsageError{fmt.Errorf("--to: %w", err)}
	}
	p.Rollback.Commit = commit
	// By the time of a suggested command, HEAD~3 may be another commit.
	if i := slices.IndexFunc(p.Call.Flags, func(f advice.Flag) bool { return f.Name == "to" }); i >= 0 && !IsHash(p.Back.Commit) {
		p.Call.Flags = slices.Clone(p.Call.Flags)
		p.Call.Flags[i].Words = []string{"--to", commit.Hash[:12]}
	}
	return nil
}

func (p *Pipeline) findCommit(ctx context.Context, revision string) (*rollback.Commit, error) {
	flake, _, _ := strings.Cut(p.Source.Ref, "#")
	err := errors.New("this flake is in no git repository on this machine")
	if git, _ := localGit(ctx, p.Deployer, flake); git != nil {
		var hash, name string
		if hash, name, err = git.Resolve(ctx, revision); err == nil {
			if name != revision {
				p.Say("note: this clone has no %s, so using %s", revision, name)
			}
			return &rollback.Commit{
				Hash: hash, InCheckout: true, Subject: git.Subject(ctx, hash),
				Ancestors: git.Ancestors(ctx, hash, searchedCommits), Descendants: git.Descendants(ctx, hash, searchedCommits),
			}, nil
		}
	}
	if IsHash(revision) {
		return &rollback.Commit{Hash: strings.ToLower(revision)}, nil
	}
	return nil, fmt.Errorf("%q is neither a generation's number nor a hash of seven or more digits\n  %w", revision, err)
}

// othersLimit is how long a rollback waits for hosts that it hasn't selected.
const othersLimit = 30 * time.Second

// recordsOfOthers reads the hosts of the map that the run has neither selected nor excluded. A commit that has changed only those
// has left no record on the selected ones. It asks for no password, and a host that it can't read fails nothing.
func (p *Pipeline) recordsOfOthers(ctx context.Context) (records []tocommit.Records) {
	if len(p.leftOut) == 0 || p.Select.TargetHost != nil || p.Select.ThisMachine || p.Source.Combined {
		return nil
	}
	p.Say("the selected hosts have no record of that commit; asking the others")
	ctx, cancel := context.WithTimeout(ctx, othersLimit)
	defer cancel()
	others := Selection{Exclude: slices.Clone(p.Select.Exclude)}
	for _, n := range p.Nodes {
		others.Exclude = append(others.Exclude, nodemap.SelectorOf(n.Name, ""))
	}
	login := Login{SSH: p.Login.SSH, RequirePins: p.Login.RequirePins, WithoutRoot: true}
	out := Silent()
	out.Redactor = p.Redactor
	asked := Request{Deployer: p.Deployer, Verb: HostHistory, Source: p.Source, Select: others, Login: login, Past: p.Past, Out: out}
	err := Run(ctx, asked, func(reader *Pipeline) error {
		records = reader.fleet.Records(ctx, reader.Nodes)
		return nil
	})
	if err != nil {
		p.Say("note: could not ask them: %v", err)
	}
	return records
}
