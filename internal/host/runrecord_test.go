package host

import (
	"fmt"
	"strings"
	"testing"
)

// runOf makes a record from a commit, or "-" for none, and words of the form NODE=SYSTEM.
func runOf(text string) RunRecord {
	words := strings.Fields(text)
	run := RunRecord{Commit: strings.Trim(words[0], "-")}
	for _, word := range words[1:] {
		node, system, _ := strings.Cut(word, "=")
		run.Select(node, "system", system)
	}
	return run
}

func TestWhatARunRecordSelects(t *testing.T) {
	var full RunRecord
	for i := range mostSelected {
		full.Select(fmt.Sprint("n", i), "system", "1")
	}
	overfull := full
	overfull.Select("web", "system", "1")
	for name, c := range map[string]struct {
		run        RunRecord
		node, part string
		want       bool
	}{
		"a selected node":      {runOf("- web=1 db=1"), "db", "system", true},
		"another node":         {runOf("- web=1"), "db", "system", false},
		"another profile":      {runOf("- web=1"), "web", "home", false},
		"an unknown system":    {runOf("- web="), "web", "system", true},
		"a torn entry":         {RunRecord{Selected: runOf("- web=1").Selected[:entryLength-1]}, "web", "system", false},
		"a full selection":     {full, "db", "system", false},
		"one that is too long": {overfull, "db", "system", true},
	} {
		if got := c.run.Selects(c.node, c.part); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestRunRecordsOfTheSameRevision(t *testing.T) {
	for _, c := range []struct {
		first, second string
		want          bool
	}{
		{"a web=1", "a db=1", true},
		{"a web=1", "a web=2", false},
		{"a web=1", "a web=", true},
		{"a web=1", "b web=1", false},
		{"- web=1", "b web=1 db=1", true},
		{"- web=1 db=1", "- web=1 db=2", false},
		{"- web=1", "- db=1", false},
		{"- web=", "- web=", false},
	} {
		first, second := runOf(c.first), runOf(c.second)
		if first.SameRevision(second) != c.want || second.SameRevision(first) != c.want {
			t.Errorf("%q and %q: want %t", c.first, c.second, c.want)
		}
	}
}
