package cli

import (
	"runtime/debug"
	"testing"
)

func TestCommitOf(t *testing.T) {
	revision := debug.BuildSetting{Key: "vcs.revision", Value: "bd7515b3aa00bd7515b3aa00bd7515b3aa00bd75"}
	for want, info := range map[string]debug.BuildInfo{
		"":              {Main: debug.Module{Version: "(devel)"}},
		"bd7515b":       {Settings: []debug.BuildSetting{revision, {Key: "vcs.modified", Value: "false"}}},
		"bd7515b-dirty": {Settings: []debug.BuildSetting{revision, {Key: "vcs.modified", Value: "true"}}},
		"192c3f1":       {Main: debug.Module{Version: "v0.0.0-20261130100000-192c3f1abcde"}},
	} {
		if got := commitOf(&info); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
