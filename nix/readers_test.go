package nix_test

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// testReader evaluates a file of cases. Each has what the reader made of it, and a regular expression for that.
func testReader(t *testing.T, file string) {
	path, err := filepath.Abs(file)
	if err != nil {
		t.Fatal(err)
	}
	result, err := nixtest.New(t).Runner.Run(t.Context(), child.Command{Name: "nix", Args: []string{"eval", "--json", "--file", path}})
	if err != nil {
		t.Fatal(err)
	}
	var cases map[string]struct{ Got, Want string }
	if err := json.Unmarshal(result.Stdout, &cases); err != nil || len(cases) == 0 {
		t.Fatalf("%v: %s", err, result.Stdout)
	}
	for name, c := range cases {
		if !regexp.MustCompile(c.Want).MatchString(c.Got) {
			t.Errorf("%s: got %s, want %s", name, c.Got, c.Want)
		}
	}
}

func TestDeployRSWrappers(t *testing.T) { testReader(t, "testdata/deploy-rs-wrappers.nix") }

// With NIXPKGS set to a checkout of nixpkgs, this takes minutes and compares real systems.
func TestSharedPkgs(t *testing.T) { testReader(t, "testdata/shared-pkgs/cases.nix") }

func TestHandWrittenHives(t *testing.T) { testReader(t, "testdata/hives.nix") }
