package advice

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestACommitOutOfReach(t *testing.T) {
	t.Parallel()
	for commit, want := range map[Commit]string{
		{}:                               "generations web",
		{Map: "./old"}:                   "apply ./old web --overwrite; generations web",
		{Map: "./old", IsFrozen: true}:   "freeze web --lift; apply ./old web --overwrite; generations web",
		{Earlier: "0123456789abcdef012"}: "rollback --all --to 0123456789ab; generations web",
	} {
		c := after("rollback --all --to 181abb28")
		c.Verdict, c.Cause.Kind, c.Commit = verdict.Refused, cause.NoGeneration, &commit
		var got []string
		for _, command := range For(c).Commands {
			got = append(got, strings.TrimPrefix(command.Line, "deploy-ssh "))
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("%+v: got %q, want %q", commit, got, want)
		}
	}
}

func TestLiftingTheFreezeOfARollback(t *testing.T) {
	t.Parallel()
	for call, want := range map[string]string{
		"rollback --all --to 181abb28":  "freeze --all --lift",
		"rollback":                      "freeze --on db,web --lift",
		"rollback --all --retry-failed": "freeze --on db,web --lift",
	} {
		c := after(call).Call
		c.Bare = nil
		if got := c.Lifting([]string{"db", "web"}); got != "deploy-ssh "+want {
			t.Errorf("%s: got %q, want %q", call, got, want)
		}
	}
}
