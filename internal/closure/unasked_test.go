package closure

import (
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/nix-community/go-nix/pkg/narinfo/signature"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestGoesUnasked(t *testing.T) {
	built := []narinfo.NarInfo{{StorePath: nartest.Small, NarSize: 100}}
	signed := []narinfo.NarInfo{built[0], {StorePath: nartest.Other, Signatures: []signature.Signature{{Name: "cache"}}}}
	job := Job{Toplevel: nartest.Small}
	for _, tt := range []struct {
		name   string
		engine Engine
		job    Job
		others []narinfo.NarInfo
		want   bool
	}{
		{name: "built here", job: job, others: built, want: true},
		{name: "nothing is known", job: job},
		{name: "a cache may have one", job: job, others: signed},
		{name: "large", job: job, others: []narinfo.NarInfo{{NarSize: smallBytes + 1}}},
		{name: "what steps need is protected first", job: Job{Toplevel: nartest.Small, Needs: []nodemap.Need{{}}}, others: built},
		{name: "the operator's cache", engine: Engine{Via: &Via{}}, job: job, others: built},
	} {
		if got := tt.engine.goesUnasked(tt.job, tt.others); got != tt.want {
			t.Errorf("%s: %t, want %t", tt.name, got, tt.want)
		}
	}
}

// Only a closure that the deployer's store knows tells what the host has.
func TestClosures(t *testing.T) {
	tooltest.Need(t, "nix", "nix-store")
	root, registered := nartest.New(t)
	store := nixStore(root)
	store.fill(t, registered)
	e := Engine{Runner: child.Local{Env: store.environment()}, root: root}
	names := func(paths []narinfo.NarInfo) string {
		var all []string
		for _, p := range paths {
			_, name, _ := strings.Cut(path.Base(p.StorePath), "-")
			all = append(all, name)
		}
		slices.Sort(all)
		return strings.Join(all, " ")
	}
	for _, tt := range []struct{ runs, others string }{
		{nartest.Small, "large"}, {nartest.Large, ""}, {nartest.Other, ""}, {"/nix/store/44444444444444444444444444444444-gone", ""}, {"", ""}, {"--help", ""},
	} {
		paths, others, err := e.closures(t.Context(), Job{Toplevel: nartest.Large, Runs: tt.runs})
		if err != nil || names(paths) != "large small" || names(others) != tt.others {
			t.Errorf("a host with %q: of %q it lacks %q, want %q; %v", tt.runs, names(paths), names(others), tt.others, err)
		}
	}
}

// A build host sends anything larger to the host itself, so that a slow deployer isn't in the way.
func TestTiny(t *testing.T) {
	for _, tt := range []struct {
		name  string
		paths []narinfo.NarInfo
		want  bool
	}{
		{"the largest", []narinfo.NarInfo{{NarSize: tinyBytes}}, true},
		{"a byte more, although that is small", []narinfo.NarInfo{{NarSize: tinyBytes}, {NarSize: 1}}, false},
		{"too many", make([]narinfo.NarInfo, smallPaths+1), false},
	} {
		if got := tiny(tt.paths); got != tt.want {
			t.Errorf("%s: %t, want %t", tt.name, got, tt.want)
		}
	}
}

// The edit of one service in a real NixOS changes about 20 paths with 3.6 MB.
func TestAnEditedServiceIsSmall(t *testing.T) {
	if !small(slices.Repeat([]narinfo.NarInfo{{NarSize: 180_000}}, 20)) {
		t.Error("the host is asked first")
	}
}

func TestUnasked(t *testing.T) {
	lost := &remote.Error{Kind: remote.Lost, Words: "cut"}
	root, paths := nartest.New(t)
	for _, tt := range []struct {
		name        string
		others      []narinfo.NarInfo
		answers     []error
		done, fails bool
	}{
		{name: "taken", others: paths[:1], answers: []error{nil}, done: true},
		{name: "not taken", others: paths[:1], answers: []error{&remote.ExitError{Words: "error: no"}}},
		{name: "too long", others: paths},
		{name: "the connection is lost once", others: paths[:1], answers: []error{lost, nil}, done: true},
		{name: "the connection is lost for good", others: paths[:1], answers: []error{lost, lost, lost}, fails: true},
	} {
		h := &fetcher{answers: tt.answers}
		c := &transfer{Engine: Engine{root: root}, h: h, others: tt.others, job: Job{Toplevel: nartest.Small, Progress: func(string) {}}}
		sent, done, err := takeOnly(t, c, c.unasked)
		if done != tt.done || (err != nil) != tt.fails || len(h.scripts) != len(tt.answers) {
			t.Errorf("%s: done %t after %d scripts, error %v", tt.name, done, len(h.scripts), err)
		}
		if counted := sent.By == byDirect && sent.FromHere == 1 && sent.Tries == len(tt.answers); counted != tt.done {
			t.Errorf("%s: counted %+v", tt.name, sent)
		}
	}
}
