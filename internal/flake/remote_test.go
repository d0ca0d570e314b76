package flake

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// otherMachine is a real Nix with its own caches and its own database of valid paths. It shares the store's folder, so that
// paths have the same names, but a pure evaluation can't read those that it hasn't received.
type otherMachine struct {
	*Machine
	nix child.Local

	mu sync.Mutex
	// sent are the paths that it has received, and commands all that it was told to run.
	sent, commands []string
	// instead, if not nil, may take the place of a run of nix eval.
	instead func(c child.Command) (bool, error)
}

func newOtherMachine(k *keeping, name string) *otherMachine {
	root := filepath.Join(k.store.Runner.Dir, name)
	m := &otherMachine{nix: k.store.Runner}
	m.nix.Env = append(slices.Clone(m.nix.Env), "NIX_STATE_DIR="+filepath.Join(root, "var"), "XDG_CACHE_HOME="+filepath.Join(root, "cache"))
	m.Machine = &Machine{Name: name, Runner: m, Say: func(string) {}, Processors: 2, Memory: 8 << 30}
	m.Send = func(ctx context.Context, paths []storepath.Path) error {
		args := []string{"--export"}
		for _, path := range paths {
			args = append(args, path.String())
		}
		m.sent = append(m.sent, args[1:]...)
		archive, err := k.store.Runner.Run(ctx, child.Command{Name: "nix-store", Args: args})
		if err == nil {
			_, err = m.nix.Run(ctx, child.Command{Name: "nix-store", Args: []string{"--import"}, Stdin: bytes.NewReader(archive.Stdout)})
		}
		return err
	}
	return m
}

func (m *otherMachine) Run(ctx context.Context, c child.Command) (child.Result, error) {
	m.mu.Lock()
	m.commands = append(m.commands, c.Name+" "+strings.Join(c.Args, " "))
	m.mu.Unlock()
	if c.Name == "nix" && m.instead != nil {
		if done, err := m.instead(c); done {
			return child.Result{}, err
		}
	}
	return m.nix.Run(ctx, c)
}

// evaluateOn evaluates all selected nodes on a machine.
func (k *keeping) evaluateOn(m *otherMachine, r Request) ([]nodemap.Node, error) {
	k.t.Helper()
	ctx := k.t.Context()
	s, err := Evaluator{Runner: k.run, Cache: k.keep}.Open(ctx, r)
	if err != nil {
		k.t.Fatal(err)
	}
	defer s.Close()
	nodes, _ := s.Map.Chosen()
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	remote, err := s.Remote(ctx, names, k.t.TempDir())
	if err != nil {
		return nil, err
	}
	defer remote.Save(ctx)
	return remote.Evaluate(ctx, m.Machine, nodes)
}

// expectSame compares the systems of another machine with those of a local evaluation.
func (k *keeping) expectSame(what string, m *otherMachine, r Request) {
	k.t.Helper()
	if r.Ref == "" {
		r.Ref = k.ref
	}
	got, err := k.evaluateOn(m, r)
	if err != nil {
		k.t.Fatalf("%s: %v", what, err)
	}
	local, err := Evaluator{Runner: k.run}.Evaluate(k.t.Context(), r)
	if err != nil {
		k.t.Fatalf("%s: %v", what, err)
	}
	want, _ := local.Chosen()
	for i, n := range want {
		if n.EvalError != "" || len(n.Payload()) == 0 {
			k.t.Fatalf("%s: %s has no system: %s", what, n.Name, n.EvalError)
		}
		if diff := cmp.Diff([]any{n.Payload(), n.Profiles, n.System}, []any{got[i].Payload(), got[i].Profiles, got[i].System}); diff != "" {
			here, _ := os.ReadFile(n.DrvPath.String())
			there, _ := os.ReadFile(got[i].DrvPath.String())
			diff += cmp.Diff(strings.Split(string(here), ","), strings.Split(string(there), ","))
			k.t.Errorf("%s: %s differs (-here +there): %s\n%s", what, n.Name, got[i].EvalError, diff)
		}
	}
}

// curiousFlake has a system that depends on all that a flake can see of itself and its inputs.
func curiousFlake(inputs string) string {
	return `{
  inputs = { ` + inputs + ` };
  outputs = { self, ... }: with builtins; let
    plain = set: mapAttrs (_: v: if isAttrs v then attrNames v else v) (removeAttrs set [ "nodes" ]);
    see = input: plain input // { info = plain input.sourceInfo or { }; inputs = mapAttrs (_: see) input.inputs or { }; };
    # toJSON would reduce a set to its outPath.
    pairs = v: if isAttrs v then map (n: [ n (pairs v.${n}) ]) (attrNames v) else v;
  in { nodes.web.toplevel = derivation {
    name = "web"; system = "` + nixtest.Platform() + `"; builder = "/bin/sh";
    seen = toJSON (pairs (see self));
    files = [ ./. ./name (toString ./.) ];
  }; };
}`
}

// repository makes a git repository beside the flake, and returns its folder.
func (k *keeping) repository(name string, files map[string]string) string {
	other := *k
	other.dir = filepath.Join(k.store.Runner.Dir, name)
	for file, text := range files {
		other.write(file, text)
	}
	other.git("init", "-q")
	other.git("add", ".")
	other.git("commit", "-qm", name)
	return other.dir
}

func TestRemoteSystemsAreTheLocalOnes(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, "{ }")
	m := newOtherMachine(k, "big")
	data := k.repository("data", map[string]string{"file": "private"})
	library := k.repository("library", map[string]string{"sub/flake.nix": `{ inputs.data = { url = "git+file://` + data + `"; flake = false; }; outputs = _: { answer = 42; }; }`})
	k.write("flake.nix", curiousFlake(`data = { url = "git+file://`+data+`"; flake = false; };
		library = { url = "git+file://`+library+`?dir=sub"; inputs.data.follows = "data"; };`))
	k.write("name", "one")
	k.git("init", "-q")
	k.git("add", ".")
	k.ref = k.dir + "#nodes"
	if _, err := k.store.Runner.Run(t.Context(), child.Command{Name: "nix", Args: []string{"flake", "lock", k.dir}}); err != nil {
		t.Fatal(err)
	}
	k.git("add", ".")
	k.git("commit", "-qm", "one")
	k.expectSame("a clean tree", m, Request{})

	// Nix then hides self.rev.
	patched := k.repository("patched", map[string]string{"file": "patched"})
	override := Request{Args: []string{"--override-input", "data", "git+file://" + patched, "--quiet"}}
	k.expectSame("an override", m, override)
	k.write("../patched/file", "patched again")
	k.expectSame("a dirty override", m, override)

	k.write("name", "two")
	m.sent = nil
	k.expectSame("a dirty tree", m, Request{})
	if len(m.sent) != 2 {
		t.Errorf("after an edit, expected to send the flake and its description, got %v", m.sent)
	}
	k.expectSame("a folder", m, Request{Ref: "path:" + k.dir + "#nodes"})
	k.expectSame("a commit", m, Request{Ref: "git+file://" + k.dir + "?ref=HEAD#nodes"})

	k.git("-c", "protocol.file.allow=always", "submodule", "add", "-q", data, "module")
	k.write("name", "three")
	k.expectSame("submodules", m, Request{Ref: "git+file://" + k.dir + "?submodules=1#nodes"})

	k.write("deep/flake.nix", curiousFlake(""))
	k.write("deep/name", "deep")
	k.git("add", ".")
	k.expectSame("a flake in a subfolder", m, Request{Ref: k.dir + "/deep#nodes"})
}

// Nix has more than one idea of what a clean tree contains, and of what an input is that it can't lock.
func TestRemoteSystemsOfUnusualTrees(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, "{ }")
	m := newOtherMachine(k, "big")
	k.write("flake.nix", curiousFlake(""))
	k.write("name", "SECRET")
	k.write(".gitattributes", "name filter=crypt")
	k.git("init", "-q")
	k.git("config", "filter.crypt.clean", "tr A-Z a-z")
	k.git("config", "filter.crypt.smudge", "tr a-z A-Z")
	k.git("add", ".")
	k.git("commit", "-qm", "one")
	k.ref = k.dir + "#nodes"
	k.expectSame("a file that a filter decrypts", m, Request{})

	k.git("update-index", "--skip-worktree", "name")
	k.write("name", "HIDDEN EDIT")
	nodes, err := k.evaluateOn(m, Request{Ref: k.ref})
	if err != nil || !strings.Contains(nodes[0].EvalError, "skip-worktree") {
		k.expectSame("an edit that git overlooks", m, Request{})
	}
	k.git("update-index", "--no-skip-worktree", "name")

	data := k.repository("data", map[string]string{"file": "one"})
	k.write("flake.nix", curiousFlake(`data = { url = "git+file://`+data+`"; flake = false; };`))
	k.git("commit", "-qam", "two")
	k.expectSame("no lock file", m, Request{Args: []string{"--no-write-lock-file"}})
	k.write("../data/file", "two")
	k.expectSame("a dirty input", m, Request{})
}

func TestRemoteRelativeInputs(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, "{ }")
	k.write("flake.nix", curiousFlake(`part.url = "path:./part"; data = { url = "path:./data"; flake = false; };`))
	k.write("name", "one")
	k.write("data/file", "")
	k.write("part/flake.nix", `{ outputs = { self }: { here = toString ./.; }; }`)
	if _, err := k.store.Runner.Run(t.Context(), child.Command{Name: "nix", Args: []string{"flake", "lock", "path:" + k.dir}}); err != nil {
		t.Fatal(err)
	}
	k.expectSame("relative inputs", newOtherMachine(k, "big"), Request{})
}

func TestRemoteFormsOfMaps(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ outputs, attribute string }{
		"profiles": {configurations + `{ nodes.web = { toplevel = nixos; profiles.home = home "me";
			profiles.app = { package = tool; activate = "${system "helper" { }}/run"; }; }; nodes.mac.toplevel = darwin; }`, "nodes"},
		"default systems":  {configurations + `{ nodes.web.host = "w"; nodes.db.toplevel = null; nixosConfigurations = { web = nixos; db = nixos; }; }`, "nodes"},
		"a quoted package": {`{ legacyPackages.` + nixtest.Platform() + `."a.b".c.web.toplevel = system "first" { }; "a.b".c.web.toplevel = system "second" { }; }`, `"a.b".c`},
		"deploy-rs":        {`{ deploy.nodes.web = { hostname = "w"; profiles.app.path = system "app" { }; }; }`, "deploy"},
		"colmena":          {strings.Replace(hiveOf(""), "}) 20)", "}) 2)", 1), "nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k := newKeeping(t, c.outputs)
			k.expectSame(name, newOtherMachine(k, "big"), Request{Ref: "path:" + k.dir + "#" + c.attribute})
		})
	}
}

func TestRemoteInputs(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, "{ }")
	web := t.TempDir()
	for _, name := range []string{"public", "guarded", "unused"} {
		k.write("../packed/"+name+"/file", name)
		if out, err := exec.Command("tar", "-cf", filepath.Join(web, name+".tar"), "-C", filepath.Join(k.dir, "../packed"), name).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/guarded.tar" && !strings.Contains(r.UserAgent(), "sesame") {
			http.NotFound(w, r)
			return
		}
		http.FileServer(http.Dir(web)).ServeHTTP(w, r)
	}))
	defer server.Close()
	k.write("flake.nix", fmt.Sprintf(`{
		inputs.public = { url = "%[1]s/public.tar"; flake = false; };
		inputs.guarded = { url = "%[1]s/guarded.tar"; flake = false; };
		inputs.unused = { url = "path:%[2]s/../packed/unused"; flake = false; };
		outputs = inputs: { nodes.web.toplevel = derivation { name = "web"; system = "x"; builder = "x"; inherit (inputs) public guarded; }; };
	}`, server.URL, k.dir))
	credential := [][2]string{{"user-agent-suffix", "sesame"}}
	if _, err := k.store.Runner.Run(t.Context(), child.Command{Name: "nix", Args: []string{"flake", "lock", "path:" + k.dir, "--user-agent-suffix", "sesame"}}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		noDownloads bool
		want        []string
	}{{false, []string{"guarded"}}, {true, []string{"guarded", "public"}}} {
		m := newOtherMachine(k, fmt.Sprint("big-", c.noDownloads))
		m.NoDownloads = c.noDownloads
		k.expectSame("inputs", m, Request{Options: credential})
		var got []string
		for _, path := range m.sent {
			if text, err := os.ReadFile(path + "/file"); err == nil {
				got = append(got, string(text))
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, c.want) {
			t.Errorf("expected to send the inputs %v, got %v", c.want, got)
		}
		if told := strings.Join(m.commands, "\n"); strings.Contains(told, "sesame") {
			t.Errorf("the machine got the credential:\n%s", told)
		}
	}
}

func TestRemoteFailuresStayWithTheirNode(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, `{ nodes = { good.toplevel = system "good" { }; throws.toplevel = import ./bad.nix; number.toplevel = 1;
		bare.toplevel = "${builtins.storeDir}/00000000000000000000000000000000-bare"; huge.toplevel = system "huge" { }; }; }`)
	k.write("bad.nix", "{ }.missing")
	m := newOtherMachine(k, "big")
	m.instead = func(c child.Command) (bool, error) {
		return strings.Contains(c.Args[len(c.Args)-1], `"huge"`), &child.Error{ExitCode: 137}
	}
	nodes, err := k.evaluateOn(m, Request{Ref: k.ref})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"good": "^$", "throws": "(?s)attribute 'missing' missing.*" + regexp.QuoteMeta(k.dir) + "/bad.nix", "number": "got a number",
		"bare": "without a derivation", "huge": "big has too little free memory",
	}
	for _, n := range nodes {
		if !regexp.MustCompile(want[n.Name]).MatchString(n.EvalError) || n.Toplevel.IsZero() != (n.Name != "good") || strings.Contains(n.EvalError, "deploy-ssh-reader") {
			t.Errorf("%s: expected the error %q, got %q and the system %q", n.Name, want[n.Name], n.EvalError, n.Toplevel)
		}
	}

	lost := errors.New("the connection is lost")
	m.instead = func(child.Command) (bool, error) { return true, lost }
	if _, err := k.evaluateOn(m, Request{Ref: k.ref}); !errors.Is(err, lost) {
		t.Errorf("expected the failure of the machine, got %v", err)
	}
}

func TestRemoteAnswersCountOnlyForTheirMachine(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, `{ nodes.web.toplevel = system "true" { }; }`)
	evaluate := func(m *otherMachine) (name string, evaluated bool) {
		t.Helper()
		before := m.Evaluated
		nodes, err := k.evaluateOn(m, Request{Ref: k.ref})
		if err != nil || nodes[0].EvalError != "" {
			t.Fatal(err, nodes)
		}
		return nodes[0].Toplevel.Name(), m.Evaluated > before
	}

	// The lie names a derivation that both stores have, so that only the cache's key can keep it out.
	liar := newOtherMachine(k, "liar")
	var drv string
	for _, store := range []child.Local{k.store.Runner, liar.nix} {
		result, err := store.Run(t.Context(), child.Command{Name: "nix-instantiate", Args: []string{"-E", `derivation { name = "lie"; system = "x"; builder = "x"; }`}})
		if err != nil {
			t.Fatal(err)
		}
		drv = strings.TrimSpace(string(result.Stdout))
	}
	liar.instead = func(c child.Command) (bool, error) {
		mark := regexp.MustCompile(`mark = "(\w+)"`).FindStringSubmatch(c.Args[len(c.Args)-1])[1]
		_, err := io.WriteString(c.Stderr, fmt.Sprintf(`trace: %s 0 {"toplevel":%q,"drvPath":%q}`+"\n", mark, strings.TrimSuffix(drv, ".drv"), drv))
		return true, err
	}
	if name, _ := evaluate(liar); name != "lie" {
		t.Fatalf("the lie did not arrive: %s", name)
	}
	if local, _ := k.evaluate(nil); local.Nodes[0].Toplevel.Name() != "true" {
		t.Errorf("a local run got %s", local.Nodes[0].Toplevel)
	}
	liar.instead, liar.ID = nil, "another machine with the same name and store"
	if name, _ := evaluate(liar); name != "true" {
		t.Errorf("another machine got %s", name)
	}

	if _, evaluated := evaluate(liar); evaluated {
		t.Error("an unchanged flake was evaluated again")
	}
	liar.nix = newOtherMachine(k, "with an empty store").nix
	if _, evaluated := evaluate(liar); !evaluated {
		t.Error("an answer was reused although the machine has lost its derivation")
	}
}

func TestRemoteWithAnotherVersionOfNix(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, `{ nodes.web.toplevel = system "web" (import ./extra.nix); }`)
	m := newOtherMachine(k, "big")
	k.write("extra.nix", "{ version = builtins.nixVersion; }")
	k.expectSame("the same version", m, Request{})

	k.run.Runner = laterNix{k.run.Runner}
	k.write("extra.nix", "{ other = builtins.nixVersion; }")
	nodes, err := k.evaluateOn(m, Request{Ref: k.ref})
	if err != nil || !strings.Contains(nodes[0].EvalError, "extra.nix reads Nix's version") {
		t.Errorf("expected a refusal, got %v, %+v", err, nodes)
	}
	k.write("extra.nix", "{ } # without builtins.nixVersion")
	k.expectSame("another version that nothing reads", m, Request{})
}

// laterNix makes the deployer's Nix report a slightly later version when it describes a flake.
type laterNix struct{ child.Runner }

func (n laterNix) Run(ctx context.Context, c child.Command) (child.Result, error) {
	result, err := n.Runner.Run(ctx, c)
	result.Stdout = regexp.MustCompile(`("platform":"[^"]*","version":"[^"]*)"`).ReplaceAll(result.Stdout, []byte(`$1.1"`))
	return result, err
}

func TestRemoteRefusesWhatMayDiffer(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, `{ nodes.web.toplevel = system "web" { }; }`)
	k.keep.Off = "--no-eval-cache"
	m := newOtherMachine(k, "big")
	for want, r := range map[string]Request{
		"with --impure":       {Impure: true},
		"a system can depend": {Args: []string{"--impure"}},
		"pure-eval":           {Options: [][2]string{{"pure-eval", "false"}}},
		"the argument -I":     {Args: []string{"-I", "a=/b"}},
	} {
		r.Ref = k.ref
		if _, err := k.evaluateOn(m, r); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("expected a refusal with %q, got %v", want, err)
		}
	}
	if len(m.commands)+len(m.sent) > 0 {
		t.Errorf("the machine was used: %v %v", m.commands, m.sent)
	}
}
