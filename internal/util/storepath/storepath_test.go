package storepath

import (
	"encoding/json"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

const hash = "xagfxkd61w7198g87jgpa00hxc6krxj8"

func TestParse(t *testing.T) {
	for text, name := range map[string]string{
		"": "",
		"/nix/store/" + hash + "-nixos-system-web-26.05": "nixos-system-web-26.05",
		"/tmp/other.store/" + hash + "-a+b?c=d":          "a+b?c=d",
	} {
		p, err := Parse(text)
		if err != nil || p.String() != text || p.Name() != name || p.IsZero() != (text == "") {
			t.Errorf("%q: %q, named %q, %v", text, p, p.Name(), err)
		}
	}
	for _, text := range []string{
		"nix/store/" + hash + "-x", "/nix/store/" + hash, "/nix/store/" + hash + "-", "/nix/store/" + hash[1:] + "-x", "/nix/store/" + strings.ToUpper(hash) + "-x",
		"/nix/store/" + hash + "-x/bin", "/nix/store/" + hash + "-x\n", "/nix/store/" + hash + "-x y", "/nix/store/" + hash + "-$(x)", "/nix/store/" + hash + "-'x",
		"/nix/../" + hash + "-x", "//nix/store/" + hash + "-x", "-o/nix/store/" + hash + "-x", "/",
	} {
		if p, err := Parse(text); err == nil || !p.IsZero() {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestJSON(t *testing.T) {
	type node struct {
		Path Path `json:"path,omitzero"`
	}
	for text, ok := range map[string]bool{`{"path":"/nix/store/` + hash + `-x"}`: true, `{}`: true, `{"path":"x"}`: false} {
		var n node
		err := json.Unmarshal([]byte(text), &n)
		again, _ := json.Marshal(n)
		if (err == nil) != ok || ok && string(again) != text {
			t.Errorf("%s: %s, %v", text, again, err)
		}
	}
}

// What parses means itself to a shell.
func FuzzParse(f *testing.F) {
	f.Add("/nix/store/" + hash + "-x")
	f.Add("/nix/store/" + hash + "-x;y")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := Parse(text)
		if err != nil || p.IsZero() {
			return
		}
		out, err := exec.Command("/bin/sh", "-c", "set -f; printf %s "+p.String()).Output()
		if err != nil || string(out) != text {
			t.Errorf("%q: %q, %v", text, out, err)
		}
	})
}

// The same rule as a regular expression, which is too slow for thousands of paths.
func FuzzParseAsExpression(f *testing.F) {
	form := regexp.MustCompile(`^(/[A-Za-z0-9+._-]+)+/[0-9abcdfghijklmnpqrsvwxyz]{32}-[A-Za-z0-9+._?=-]+$`)
	const path = "/nix/store/00000000000000000000000000000000-a"
	for _, text := range []string{path, path[1:], "/" + path, path + "/", path + "/b", "/nix/../store" + path, "/." + path, path[:44], path + "?=", path + "\n", path[10:], "/é" + path} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		want := text == "" || form.MatchString(text) && !strings.Contains(text, "/../") && !strings.Contains(text, "/./")
		if _, err := Parse(text); (err == nil) != want {
			t.Errorf("%q: %v, want it accepted: %v", text, err, want)
		}
	})
}
