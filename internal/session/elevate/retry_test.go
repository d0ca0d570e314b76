package elevate

import (
	"strings"
	"testing"
)

func TestOneMoreTryForAPasswordThatHasWorked(t *testing.T) {
	for _, test := range []struct {
		name string
		// story has what happens before each session: the host's password becomes right or wrong, or a retry is asked for,
		// with a host that has rolled back or stays as it is.
		story         string
		tries, waits  int
		worksAtTheEnd bool
	}{
		{"it comes back", "right wrong right rolled-back", 3, 1, true},
		{"it stays disabled", "right wrong rolled-back right rolled-back", 3, 1, false},
		{"it is disabled a second time", "right wrong right rolled-back wrong right rolled-back", 4, 1, false},
		{"the host has not rolled back", "right wrong right stays", 2, 1, false},
		{"it does so later", "right wrong stays right rolled-back", 3, 2, true},
		{"it has never worked", "wrong right rolled-back", 1, 0, false},
		{"it was never rejected", "right rolled-back", 2, 0, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, map[string]string{"sudo": asksThrice})
			e := m.elevator(right, "sudo")
			var waits int
			var err error
			for event := range strings.FieldsSeq(test.story) {
				switch event {
				case "right":
					m.write("right", right)
				case "wrong":
					m.write("right", "other")
				default:
					e.RetryPasswords(func() bool {
						waits++
						return event == "rolled-back"
					})
				}
				err = m.run(t.Context(), e)
			}
			if tries := len(m.read("tries")); tries != test.tries || waits != test.waits || (err == nil) != test.worksAtTheEnd {
				t.Errorf("got %d tries, %d waits and the error %v", tries, waits, err)
			}
		})
	}
}
