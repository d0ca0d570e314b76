package flake

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// forge serves a flake's repository on loopback, to git and as a tarball.
type forge struct {
	*keeping
	server *httptest.Server
	hangs  atomic.Bool
}

func newForge(t *testing.T) *forge {
	f := &forge{keeping: newKeeping(t, "{ }")}
	f.write("flake.nix", `{ outputs = { self }: { nodes.web = { host = import ./name.nix; toplevel = derivation {
		name = import ./name.nix; system = "`+nixtest.Platform()+`"; builder = "/bin/sh";
		seen = builtins.toJSON (removeAttrs self.sourceInfo [ "outPath" ]);
	}; }; }; }`)
	f.git("init", "-q", "-b", "main")
	f.push("one")
	files := http.FileServer(http.Dir(f.dir))
	f.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f.hangs.Load() {
			<-r.Context().Done()
			return
		}
		files.ServeHTTP(w, r)
	}))
	t.Cleanup(f.server.Close)
	return f
}

// push publishes a commit whose node has the name as its host and as the name of its system.
func (f *forge) push(name string) {
	f.write("name.nix", fmt.Sprintf("%q", name))
	f.git("add", "flake.nix", "name.nix")
	f.git("commit", "-qm", name)
	f.git("update-server-info")
	f.git("archive", "--prefix=fleet/", "-o", "main.tar.gz", "HEAD")
}

func (f *forge) branch() string  { return "git+" + f.server.URL + "/.git?ref=main#nodes" }
func (f *forge) tarball() string { return f.server.URL + "/main.tar.gz#nodes" }

// command returns the evaluator of a new command.
func (f *forge) command() Evaluator {
	return Evaluator{Runner: f.run, Cache: f.keep, Resolved: Resolutions{}}
}

// expectCommit checks which commit a command uses, and whether it warns that there may be a newer one.
func (f *forge) expectCommit(e Evaluator, r Request, name string, warns bool) {
	f.t.Helper()
	m, err := e.Evaluate(f.t.Context(), r)
	if err != nil {
		f.t.Fatal(err)
	}
	warnings := strings.Join(m.Evaluation.Warnings, "\n")
	if n := m.Nodes[0]; n.Host != name || n.Toplevel.Name() != name || strings.Contains(warnings, "newer revision") != warns {
		f.t.Errorf("expected the commit %s, got the host %s, the system %s%s and the warnings %q", name, n.Host, n.Toplevel, n.EvalError, warnings)
	}
}

func TestRemoteFlakeDuringAnOutage(t *testing.T) {
	t.Parallel()
	for name, ref := range map[string]func(*forge) string{"a branch": (*forge).branch, "a tarball": (*forge).tarball} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newForge(t)
			deploy := Request{Ref: ref(f), NeedsNewest: true}
			// The option stands for the end of the hour in which Nix trusts its cache.
			rollback := Request{Ref: ref(f), Options: [][2]string{{"tarball-ttl", "0"}}}
			f.expectCommit(f.command(), deploy, "one", false)

			f.push("two")
			f.hangs.Store(true)
			f.expectCommit(f.command(), rollback, "one", true)
			f.hangs.Store(false)
			f.expectCommit(f.command(), deploy, "two", false)

			f.server.Close()
			deploy.Options = [][2]string{{"download-attempts", "1"}}
			_, err := f.command().Evaluate(t.Context(), deploy)
			if err == nil || !strings.Contains(err.Error(), "--offline") {
				t.Fatalf("expected a failure that offers the cached commit, got %v", err)
			}
			offered := strings.Trim(err.Error()[strings.LastIndex(err.Error(), " "):], " '")
			f.expectCommit(f.command(), Request{Ref: offered, NeedsNewest: true}, "two", false)
			deploy.Args = []string{"--offline"}
			f.expectCommit(f.command(), deploy, "two", true)
		})
	}
}

func TestRunKeepsItsCommit(t *testing.T) {
	t.Parallel()
	f := newForge(t)
	r := Request{Ref: f.branch(), NeedsNewest: true}
	want, err := Evaluator{Runner: f.run}.Evaluate(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	first, unlocked := f.command(), f.command()
	unlocked.Resolved = nil // as when Nix gives no usable locked reference
	var sessions []*Session
	for _, e := range []Evaluator{first, unlocked} {
		s, err := e.Open(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		sessions = append(sessions, s)
	}

	f.push("two")
	f.expectCommit(f.command(), r, "two", false)
	if err := sessions[0].Systems(t.Context(), nil); err != nil || sessions[0].Map.Nodes[0].Toplevel != want.Nodes[0].Toplevel {
		t.Errorf("expected the system %s, got %s, %v", want.Nodes[0].Toplevel, sessions[0].Map.Nodes[0].Toplevel, err)
	}
	f.expectCommit(first, r, "one", false) // a command can open its flake several times
	if err := sessions[1].Systems(t.Context(), nil); !errors.Is(err, evaluation.ErrChanged) {
		t.Errorf("expected a run without a locked reference to fail, got %v", err)
	}

	f.write("flake.nix", "{ broken")
	f.push("three")
	if _, err := f.command().Evaluate(t.Context(), r); err == nil || !strings.Contains(err.Error(), "syntax error") {
		t.Errorf("expected the error of the new commit, got %v", err)
	}
}

func TestRecipientsComeFromTheNewestCommit(t *testing.T) {
	t.Parallel()
	f := newForge(t)
	expect := func(want string) {
		t.Helper()
		keys, warnings, err := f.command().Recipients(t.Context(), Request{Ref: f.branch(), NeedsNewest: true})
		if got := strings.Join(keys, " "); err != nil || got != want || len(warnings) > 0 {
			t.Errorf("expected the recipient %s without warnings, got %q, %q and %v", want, got, warnings, err)
		}
	}
	f.write("flake.nix", `{ outputs = _: { nodes.recipients = [ (import ./name.nix) ]; }; }`)
	f.push("ann")
	expect("ann")
	f.push("bob")
	expect("bob")
	f.server.Close()
	if keys, _, err := f.command().Recipients(t.Context(), Request{Ref: f.branch(), NeedsNewest: true}); err == nil {
		t.Errorf("got the cached recipients %q", keys)
	}
}

func TestBareRepositoryIsFetchedAgain(t *testing.T) {
	t.Parallel()
	f := newForge(t)
	bare := filepath.Join(t.TempDir(), "fleet.git")
	f.git("clone", "-q", "--bare", ".", bare)
	r := Request{Ref: "git+file://" + bare + "?ref=main#nodes", NeedsNewest: true}
	f.expectCommit(f.command(), r, "one", false)
	f.push("two")
	f.git("push", "-q", bare, "main")
	f.expectCommit(f.command(), r, "two", false)
}

func TestLookupFetchesNoSubmoduleThatGitRefuses(t *testing.T) {
	t.Parallel()
	private, f := newForge(t), newForge(t)
	f.git("-c", "protocol.file.allow=always", "submodule", "add", "-q", private.dir, "private")
	f.push("two")
	clone := t.TempDir()
	f.git("clone", "-q", ".", clone)
	r := Request{Ref: "git+file://" + clone + "?ref=main&submodules=1#nodes"}
	// Only old Nix leaves submodules to git, which refuses local ones.
	_, withoutLookup := Evaluator{Runner: f.run}.Evaluate(t.Context(), r)
	_, withLookup := f.command().Evaluate(t.Context(), r)
	if (withLookup == nil) != (withoutLookup == nil) {
		t.Errorf("got %v with the lookup, but %v without it", withLookup, withoutLookup)
	}
}

func TestOtherMachinesGetTheRunsCommit(t *testing.T) {
	t.Parallel()
	f := newForge(t)
	r := Request{Ref: strings.Replace(f.branch(), "://", "://ann:sesame@", 1), NeedsNewest: true}
	s, err := f.command().Open(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	nodes, _ := s.Map.Chosen()
	f.push("two")
	f.expectCommit(f.command(), r, "two", false)

	remote, err := s.Remote(t.Context(), []string{"web"}, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	m := newOtherMachine(f.keeping, "big")
	nodes, err = remote.Evaluate(t.Context(), m.Machine, nodes)
	if err != nil || nodes[0].Toplevel.Name() != "one" {
		t.Fatalf("expected the system one, got %+v, %v", nodes, err)
	}
	inFiles, _ := exec.Command("grep", append([]string{"-rl", "sesame"}, m.sent...)...).CombinedOutput()
	if told := strings.Join(m.commands, "\n"); len(inFiles) > 0 || strings.Contains(told, "sesame") {
		t.Errorf("the machine got the password: %s\n%s", inFiles, told)
	}
}
