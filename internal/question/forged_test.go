package question

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// The shell that writes a check's status runs as the check's user, who can take it over. Lengths behind the status
// would make the check's output the answer of the next check.
func TestForgedAnswer(t *testing.T) {
	a, _ := asker(t, "sh")
	forger := words("sh", "-c", `echo '0 0 0' >"$(find /proc/$PPID/fd -lname '*.status')"; echo '0 6 0'; kill -PIPE $PPID`)
	got, err := a.Ask(t.Context(), []nodemap.Check{forger, run("false")})
	if err != nil || got[1].Holds {
		t.Errorf("got %+v, %v; want that false doesn't hold", got, err)
	}
}
