package session

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

func TestAwaitJobs(t *testing.T) {
	failures := map[string]error{
		"silent": &remote.ExitError{}, "down": &remote.Error{Kind: remote.Unreachable}, "refused": &remote.Error{Kind: remote.HostKeyRefused},
	}
	for _, tt := range []struct {
		name string
		// answers are units, "none", or keys of failures. The wait must ask for all of them, and for no more.
		answers string
		seconds time.Duration
		note    string
		said    int
	}{
		{"a settled host", "none", 60, "", 0},
		{"a job ends", "a a none", 60, "waited 4s for a ", 1},
		{"one job follows another", "a b none", 60, "waited 4s for b ", 2},
		{"its switch restarts systemd", "a silent silent silent silent a none", 60, "waited 12s for a ", 1},
		{"just as we first ask", "silent a none", 60, "waited 4s for a ", 1},
		{"it reboots the host", "a down down none", 60, "waited 6s for a ", 1},
		{"it never ends", "a a a", 3, "warning: gave up waiting for a,", 1},
		{"the host stays away", "a down down", 3, "warning: gave up waiting for a,", 1},
		{"the host gets another key", "a refused", 60, "warning: gave up waiting for a,", 1},
		{"the login took all the time", "a", -1, "warning: gave up waiting for a,", 0},
		{"the login user can't ask", "silent silent silent", 60, "could not check", 0},
		{"the connection is gone", "down", 60, "could not check", 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				answers := strings.Fields(tt.answers)
				list := func(context.Context) (string, error) {
					if len(answers) == 0 {
						t.Fatal("asked too often")
					}
					answer := answers[0]
					answers = answers[1:]
					if answer == "none" || failures[answer] != nil {
						return "", failures[answer]
					}
					return answer, nil
				}
				said := 0
				note := awaitJobs(t.Context(), time.Now().Add(tt.seconds*time.Second), list, func(string) { said++ })
				if !strings.HasPrefix(note, tt.note) || (note == "") != (tt.note == "") || len(answers) > 0 || said != tt.said {
					t.Errorf("got %q after %d lines of progress, with the answers %q left", note, said, answers)
				}
			})
		})
	}
}
