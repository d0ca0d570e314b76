package question

import (
	"errors"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// forging is a check that writes its status in the place of its parent, which runs as the check's user. dash has moved the
// descriptor meanwhile.
func forging(status, then string) nodemap.Check {
	return words("sh", "-c", `for fd in /proc/$PPID/fd/4 /proc/$PPID/fd/1?; do [ ! -p $fd ] || echo '`+status+`' >$fd; done; `+then+`; kill -PIPE $PPID`)
}

// Lengths behind the status would make the check's output the answer of the next check.
func TestForgedAnswer(t *testing.T) {
	a, _ := asker(t, "sh")
	got, err := a.Ask(t.Context(), []nodemap.Check{forging("0 0 0", "echo '0 6 0'"), run("false"), forging("0", ":")})
	if err != nil || got[1].Holds || !got[2].Holds {
		t.Errorf("got %+v, %v; want that false doesn't hold, and that a check can write its own status", got, err)
	}
}

// An absent program would put a requirement off until after the copy.
func TestForgedAbsence(t *testing.T) {
	a, _ := asker(t, "sh")
	got, err := a.Ask(t.Context(), []nodemap.Check{forging("absent", ":")})
	if err != nil || got[0].Holds || errors.Is(got[0].Err, ErrNotCopied) {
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
	if tooltest.Quick(t) {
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
