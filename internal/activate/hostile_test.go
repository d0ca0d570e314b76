package activate

import (
	"strings"
	"testing"
)

func TestHostAsksForEndlessLogins(t *testing.T) {
	logins := 0
	a := newAnswer("u", Sink{Steady: func() { logins++ }})
	for session := 1; session <= 2; session++ {
		if _, err := a.Write([]byte(strings.Repeat("steady yes\n", 1000))); err != nil || logins != 2*session {
			t.Errorf("%d logins in %d sessions (%v)", logins, session, err)
		}
		a.restart()
	}
}
