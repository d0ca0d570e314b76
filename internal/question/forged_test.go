package question

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// The shell that writes a check's status runs as the check's user, who can take it over. Lengths behind the status
// would make the check's output the answer of the next check.
func TestForgedAnswer(t *testing.T) {
	a, _ := asker(t, "sh")
	forger := words("sh", "-c", `echo '0 0 0' >/proc/$PPID/fd/4; echo '0 6 0'; kill -PIPE $PPID`)
	got, err := a.Ask(t.Context(), []nodemap.Check{forger, run("false")})
	if err != nil || got[1].Holds {
		t.Errorf("got %+v, %v; want that false doesn't hold", got, err)
	}
}

// An absent program would put a requirement off until after the copy.
func TestForgedAbsence(t *testing.T) {
	a, _ := asker(t, "sh")
	got, err := a.Ask(t.Context(), []nodemap.Check{words("sh", "-c", `echo absent >/proc/$PPID/fd/4; kill -PIPE $PPID`)})
	if err != nil || got[0].Holds || got[0].Missing {
		t.Errorf("got %+v, %v", got, err)
	}
}

// The user of a check can take the descriptors of its parent, which is theirs, too.
func TestCheckHoldsNoFile(t *testing.T) {
	a, _ := asker(t, "sh")
	got, err := a.Ask(t.Context(), []nodemap.Check{words("sh", "-c", `! ls -l /proc/$PPID/fd/ | grep deploy-ssh-question`)})
	if err != nil || !got[0].Holds {
		t.Errorf("got %+v, %v; want no open file of the question's folder", got, err)
	}
}

// A daemon keeps the pipes open until the time is up, and the check's status must not be lost with them.
func TestCheckThatLeavesADaemon(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits nine seconds")
	}
	t.Parallel()
	a, _ := asker(t, "sh")
	check := words("sh", "-c", "setsid sleep 12 >/dev/null & sleep 0.1")
	check.Timeout = nodemap.Duration(2 * time.Second)
	if got, err := a.Ask(t.Context(), []nodemap.Check{check}); err != nil || !got[0].Holds {
		t.Errorf("got %+v, %v; want that it holds", got, err)
	}
}
