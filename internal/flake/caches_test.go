package flake

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// Only the accepted values count, and none for an untrusted flake.
func TestSavedAnswersAboutNixConfig(t *testing.T) {
	store := nixtest.New(t)
	dir := t.TempDir()
	for path, text := range map[string]string{
		filepath.Join(dir, "flake.nix"): `{ nixConfig = { cores = 3; extra-substituters = [ "file:///a" "file:///b" ]; fallback = true; }; outputs = _: { nodes.web.toplevel = null; }; }`,
		filepath.Join(child.Getenv(store.Runner.Env, "XDG_DATA_HOME"), "nix/trusted-settings.json"): `{"cores":{"4":true},"extra-substituters":{"file:///a file:///b":true}}`,
	} {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	e := Evaluator{Runner: store.Runner, Cache: &evaluation.Cache{Env: store.Runner.Env}}
	for untrusted, want := range map[bool]string{false: "[[extra-substituters file:///a file:///b]]", true: "[]"} {
		s, err := e.Open(t.Context(), Request{Ref: "path:" + dir + "#nodes", Untrusted: untrusted})
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(s.Config); got != want {
			t.Errorf("untrusted %v: got %s, want %s", untrusted, got, want)
		}
		s.Close()
	}
}

// A path leads into the flake, whatever the working directory is.
func TestPathInNixConfig(t *testing.T) {
	store := nixtest.New(t)
	dir := t.TempDir()
	const hook = "#!/bin/sh\n"
	for name, text := range map[string]string{
		"flake.nix": `{ nixConfig.post-build-hook = ./hook.sh; outputs = _: { nodes.web.toplevel = null; }; }`,
		"hook.sh":   hook,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	e := Evaluator{Runner: store.Runner, Cache: &evaluation.Cache{Env: store.Runner.Env}}
	s, err := e.Open(t.Context(), Request{Ref: "path:" + dir + "#nodes", Args: []string{"--accept-flake-config"}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if len(s.Config) != 1 {
		t.Fatalf("got %q, want the hook", s.Config)
	}
	if text, err := os.ReadFile(s.Config[0][1]); string(text) != hook {
		t.Errorf("%q has %q: %v", s.Config[0], text, err)
	}
}
