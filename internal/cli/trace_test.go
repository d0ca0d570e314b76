package cli

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestVerbosity(t *testing.T) {
	for args, want := range map[string][2]bool{"": {}, "-v": {true}, "-vv": {true, true}, "-v --verbose -v": {true, true}, "-vv --verbose=false": {}} {
		flags, verbose := pflag.NewFlagSet("", pflag.ContinueOnError), false
		verboseVar(flags, &verbose, "")
		if err := flags.Parse(strings.Fields(args)); err != nil || [2]bool{verbose, traces(flags)} != want {
			t.Errorf("%q: verbose %v, traces %v, %v", args, verbose, traces(flags), err)
		}
	}
}

func TestWithoutClues(t *testing.T) {
	for text, want := range map[string]string{
		"db root " + strings.Repeat("0a", 32): "db root …",
		"c='http://127.0.0.1:4/token'":        "c='http://127.0.0.1:4/…'",
		"https://me:pw@cache s3://b?key=k":    "https://… s3://b?…",
		"https://cache/a@token":               "https://…",
		`channel 2: setting env KEY = "a b"`:  "channel 2: setting env KEY = …",
		"readlink /run/current-system":        "readlink /run/current-system",
	} {
		if got := withoutClues(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
