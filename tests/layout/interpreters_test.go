package layout

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// onTestHosts are the scripts, or their folders, that run only on the Debian machines of tests.
var onTestHosts = []string{"tests/boots/guest/", "tests/scenario/testdata/", "tests/soak/census.sh", "tests/toplevels/host/"}

var portableInterpreter = regexp.MustCompile(`^#!(/bin/sh( |$)|/usr/bin/env \w+$)`)

// Of the usual paths, NixOS has only /bin/sh and /usr/bin/env.
func TestScriptsStartOnNixOS(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "git", "-C", project, "ls-files", "-z").Output()
	if err != nil {
		t.Skip("not a Git checkout")
	}
	seen := 0
	for name := range strings.SplitSeq(string(out), "\x00") {
		text, _ := os.ReadFile(filepath.Join(project, name)) // a link to a folder is no script
		first, _, _ := strings.Cut(string(text), "\n")
		isOnTestHost := slices.ContainsFunc(onTestHosts, func(place string) bool { return strings.HasPrefix(name, place) })
		if !strings.HasPrefix(first, "#!") || isOnTestHost {
			continue
		}
		seen++
		if !portableInterpreter.MatchString(first) {
			t.Errorf("%s begins with %s, which NixOS lacks; use #!/bin/sh or #!/usr/bin/env bash", name, first)
		}
	}
	if seen < 10 {
		t.Errorf("only %d scripts were found", seen)
	}
}
