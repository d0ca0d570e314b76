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
		{}:                                    "generations web",
		{Map: "./old"}:                        "apply ./old web --overwrite; generations web",
		{Map: "./old", IsFrozen: true}:        "freeze web --lift; apply ./old web --overwrite; freeze web --reason 'rolled back'; generations web",
		{Map: "./old", HasNewerSecrets: true}: "apply ./old web --overwrite --no-secrets; generations web",
		{Earlier: "0123456789abcdef012"}:      "rollback --all --to 0123456789ab; generations web",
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

func TestDeployingACommitGoesNoFurtherThanTheRollback(t *testing.T) {
	t.Parallel()
	c := after("rollback --all --to 181abb28 --goal test")
	c.Call.Bare = nil
	c.Selector, c.Commit = "web.home", &Commit{Map: "./old"}
	if got := deployCommit(c).Line; got != "deploy-ssh apply ./old --goal test --on web.home --overwrite" {
		t.Errorf("got %q", got)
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
		if got := c.Lifting([]string{"db", "web"}, false); got != "deploy-ssh "+want {
			t.Errorf("%s: got %q, want %q", call, got, want)
		}
		if got := c.Lifting([]string{"web"}, true); got != "deploy-ssh freeze --on web --lift" {
			t.Errorf("%s: beside a colleague's freeze, got %q", call, got)
		}
	}
}
