package closure

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// nixStore is the root of a separate store.
type nixStore string

func (s nixStore) environment() []string {
	return append(os.Environ(), "NIX_REMOTE=local?root="+string(s), "NIX_CONFIG=extra-experimental-features = nix-command")
}

func (s nixStore) try(t *testing.T, stdin string, args ...string) (out, said string, err error) {
	t.Helper()
	var stdout, stderr strings.Builder
	c := exec.CommandContext(t.Context(), args[0], args[1:]...)
	c.Env, c.Stdin, c.Stdout, c.Stderr = s.environment(), strings.NewReader(stdin), &stdout, &stderr
	err = c.Run()
	return stdout.String(), stderr.String(), err
}

func (s nixStore) run(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	out, said, err := s.try(t, stdin, args...)
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, said)
	}
	return out
}

// known is everything that a store knows about its paths, except when they arrived.
func (s nixStore) known(t *testing.T) map[string]any {
	t.Helper()
	var list []map[string]any
	text, _, err := s.try(t, "", "nix", "path-info", "--all", "--json", "--json-format", "1")
	if err != nil {
		text = s.run(t, "", "nix", "path-info", "--all", "--json") // before 2.34
	}
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		// From Nix 2.19 on an object.
		var object map[string]map[string]any
		if err := json.Unmarshal([]byte(text), &object); err != nil {
			t.Fatal(err, text)
		}
		for path, info := range object {
			info["path"] = path
			list = append(list, info)
		}
	}
	known := map[string]any{}
	for _, info := range list {
		delete(info, "registrationTime")
		known[info["path"].(string)] = info
	}
	return known
}

// fill adds all kinds of paths: two that refer to each other, with a deriver and a signature, and two
// whose names prove their content.
func (s nixStore) fill(t *testing.T, paths []narinfo.NarInfo) {
	t.Helper()
	registered := ""
	for _, p := range paths {
		references := []string{fmt.Sprint(len(p.References))}
		for _, r := range p.References {
			references = append(references, "/nix/store/"+r)
		}
		registered += fmt.Sprintf("%s\n%x\n%d\n%s\n%s\n", p.StorePath, p.NarHash.Digest(), p.NarSize, pathOf("1", "d.drv"), strings.Join(references, "\n"))
	}
	s.run(t, registered, "nix-store", "--load-db")
	s.run(t, "", "nix", "eval", "--raw", "--expr", `builtins.toFile "b" "see ${builtins.toFile "a" "x"}"`)
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(s.run(t, "", "nix", "key", "generate-secret", "--key-name", "k-1")), 0o600); err != nil {
		t.Fatal(err)
	}
	s.run(t, "", "nix", "store", "sign", "-k", key, nartest.Small, nartest.Large)
}

// After Nix has read the stream, its store knows the same as ours, byte for byte.
func TestNixReadsTheStream(t *testing.T) {
	tooltest.Linux(t, "print_archives reopens a pipe by /dev/stdin")
	tooltest.Need(t, "nix", "nix-store", "nix-daemon", "chmod")
	root, registered := nartest.New(t)
	from := nixStore(root)
	from.fill(t, registered)
	e := Engine{Runner: child.Local{Env: from.environment()}}
	var paths []narinfo.NarInfo
	for path := range from.known(t) {
		of, err := e.query(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range of {
			if !slices.ContainsFunc(paths, func(q narinfo.NarInfo) bool { return q.StorePath == p.StorePath }) {
				paths = append(paths, p)
			}
		}
	}
	paths = sendingOrder(paths)
	written := func(w requestWriter, paths []narinfo.NarInfo) string {
		var stream strings.Builder
		w.out = &stream
		if err := writePaths(w, root, paths, nil); err != nil {
			t.Fatal(err)
		}
		return stream.String()
	}
	plain, plan := written(requestWriter{}, paths), filepath.Join(t.TempDir(), "plan")
	archives := stream{paths: paths}
	dump, _ := (&transfer{}).planFor(&archives)
	if err := os.WriteFile(plan, []byte(archives.inputs["plan"].(string)), 0o600); err != nil {
		t.Fatal(err)
	}

	for name, tt := range map[string]struct{ input, filter string }{
		"as it is":          {plain, "cat"},
		"as a plan":         {written(requestWriter{asPlan: true}, paths), "assemble 5<&0"},
		"from a build host": {from.run(t, dump, "sh"), "assemble 5<" + plan},
	} {
		to := freshStore(t)
		for range 2 { // the second time all is there
			if stored, failure := to.add(t, tt.input, tt.filter); stored != len(paths) || failure != "" {
				t.Errorf("%s: %d paths are confirmed, with the error %q", name, stored, failure)
			}
			if diff := cmp.Diff(from.known(t), to.known(t)); diff != "" || len(paths) != 4 {
				t.Errorf("%s: %d paths in the store (-here +there):\n%s", name, len(paths), diff)
			}
		}
		to.run(t, "", "nix-store", "--verify", "--check-contents")
	}

	for name, tt := range map[string]struct{ input, want string }{
		"a wrong byte": {strings.Replace(plain, "#!/bin/sh", "#?/bin/sh", 1), "error: hash mismatch importing path '" + nartest.Small + "'; specified: "},
		"cut short":    {plain[:len(plain)/2], "error: "},
	} {
		to := freshStore(t)
		if stored, failure := to.add(t, tt.input, "cat"); !strings.HasPrefix(failure, tt.want) || stored > 1 || to.known(t)[nartest.Large] != nil {
			t.Errorf("%s: %d paths are confirmed, with the error %q", name, stored, failure)
		}
	}

	to := freshStore(t)
	to.add(t, plain, "cat")
	to.run(t, "", "sh", "-c", `chmod u+w "$0" && : >"$0"`, string(to)+nartest.Large+"/a/noise")
	to.add(t, written(requestWriter{repair: true}, only(paths, []string{nartest.Large})), "cat")
	to.run(t, "", "nix-store", "--verify", "--check-contents")
}

func freshStore(t *testing.T) nixStore {
	dir := t.TempDir()
	t.Cleanup(func() { _ = exec.Command("chmod", "-R", "u+w", dir).Run() }) // Nix makes directories read-only
	return nixStore(dir)
}

// add passes a stream through a filter to the store's daemon, and returns what the deployer reads in its answers.
func (s nixStore) add(t *testing.T, stream, filter string) (stored int, failure string) {
	t.Helper()
	script := program("assemble.sh", shell.Vars{"window_log": 0}) + `{ printf "$0"; ` + filter + "; end_requests; } 6>/dev/null | nix-daemon --stdio"
	stored = -1 // for the greeting
	answers := answerReader{done: func() { stored++ }, failed: func(message string) { failure = message }}
	for line := range strings.Lines(strings.ReplaceAll(s.run(t, stream, "sh", "-c", script, printfFormat(greeting())), "\x00", "\n")) {
		answers.read(strings.TrimSpace(line))
	}
	return stored, failure
}

func TestPrintfFormat(t *testing.T) {
	data := []byte("-1\x001%s\\n /nix/store/0-a")
	for b := range 256 {
		data = append(data, byte(b), '7')
	}
	format := printfFormat(data)
	got, err := exec.CommandContext(t.Context(), "sh", "-c", `printf "$0"`, format).Output()
	if err != nil || !bytes.Equal(got, data) || len(strings.Fields(format)) != 1 {
		t.Errorf("%s prints %q: %v", format, got, err)
	}
}
