// Package tooltest gives tests the machine's programs that they run.
// A test whose program is missing is skipped, or fails when the environment
// has RIG=required: there, everything is to be tried.
//
// It also sorts tests into tiers: see [Slow] and [Weekly]. In a [Quick] run, few tests run such a
// program, and scripts run in one shell.
//
// For tests of screens, it also fills values with hostile texts.
package tooltest

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func required() bool { return os.Getenv("RIG") == "required" }

// Need skips or fails the test when one of the programs isn't on the PATH. It also makes the test [Slow].
func Need(t testing.TB, programs ...string) {
	t.Helper()
	Slow(t)
	if testing.Short() {
		t.Skipf("-short: it runs %s", programs[0])
	}
	NeedEvenIfShort(t, programs...)
}

// NeedEvenIfShort is [Need] for a test that is quick enough for every run.
func NeedEvenIfShort(t testing.TB, programs ...string) {
	t.Helper()
	for _, program := range programs {
		_, err := exec.LookPath(program)
		switch {
		case err == nil:
		case required():
			t.Fatalf("RIG=required: %v", err)
		default:
			t.Skipf("this machine lacks a program: %v", err)
		}
	}
}

// Shells returns the POSIX shells of this machine, of sh, dash, bash and mksh.
// Those passed over are in the test's log. With RIG=required, dash and bash
// must be there.
func Shells(t testing.TB) []string {
	t.Helper()
	if Quick(t) {
		return []string{"sh"}
	}
	var found []string
	for _, shell := range []string{"sh", "dash", "bash", "mksh"} {
		_, err := exec.LookPath(shell)
		switch {
		case shell == "dash" && sameProgram("sh", "dash"):
			// Unlike bash, dash behaves the same under both names.
		case err == nil:
			found = append(found, shell)
		case required() && slices.Contains([]string{"dash", "bash"}, shell):
			t.Fatalf("RIG=required: %v", err)
		default:
			t.Logf("a shell is passed over: %v", err)
		}
	}
	return found
}

func sameProgram(name, other string) bool {
	find := func(name string) os.FileInfo {
		path, _ := exec.LookPath(name)
		info, _ := os.Stat(path)
		return info // nil is not the same as any file
	}
	return os.SameFile(find(name), find(other))
}

// CheckScript holds a script, just as a host gets it, against the machine's POSIX shells and
// shellcheck.
func CheckScript(t testing.TB, name, text string) {
	t.Helper()
	check := func(program string, args ...string) {
		c := exec.CommandContext(t.Context(), program, args...)
		c.Stdin = strings.NewReader(text)
		if out, err := c.CombinedOutput(); err != nil {
			t.Errorf("%s: %s: %v\n%s", name, program, err, out)
		}
	}
	for _, shell := range Shells(t) {
		check(shell, "-n")
	}
	Need(t, "shellcheck")
	// SC2016 warns of $ in single quotes, where awk's programs and the texts of other scripts stand.
	// SC2030 and SC2031 take the local variables of different functions for one.
	// SC3043 warns of local, which POSIX lacks but every sh of a host has.
	check("shellcheck", "--norc", "--shell=sh", "--exclude=SC2016,SC2030,SC2031,SC3043", "--color=never", "-")
}
