package verdict

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// afterDockerRestarted is a reading in which these containers have stopped, and Docker still has the first ones.
func afterDockerRestarted(kept, removed []string) (r guests.Reading) {
	r.Before = r.Before.With("runs invocation:docker.service first").With("docker-root /d")
	r.Now = r.Now.With("has docker.service").With("docker-root /d")
	for id, name := range slices.Concat(kept, removed) {
		container := fmt.Sprintf(`docker %d {"Name":"/%s"}`, id, name)
		r.Before.With(container).With(fmt.Sprintf("runs invocation:docker-%d.scope x", id))
		if id < len(kept) {
			r.Now.With(container)
		}
	}
	return r
}

func TestStoppedGuests(t *testing.T) {
	for _, tt := range []struct {
		name          string
		lost, removed []string
		isRollback    bool
		want          string
	}{
		{"none", nil, nil, false, `^switched false  \[]$`},
		{"one stays down", []string{"shop"}, []string{"job"}, false, `^degraded true .*did not come back: shop \S+ \[.*: job \S+]$`},
		{"a throwaway one", nil, []string{"job"}, false, `^switched false  \[.*: job \S+]$`},
		{"in a rollback", []string{"shop"}, []string{"job"}, true, `^switched false  \[.*: shop \S+ job \S+]$`},
	} {
		after := host.Host{Guests: afterDockerRestarted(tt.lost, tt.removed)}
		after.Running = "/new"
		blame := Blame{OnlyNotesGuests: tt.isRollback}
		for phase, d := range map[string]Decision{
			"switch":  Activation(Activated{Wanted: "/new", After: after, Seen: true, Blame: blame, Switch: Switch{Ended: true, ExitCode: "exited", ExitStatus: "0"}}),
			"restart": Renewal(Renewed{Wanted: "/new", After: after, Blame: blame}),
		} {
			got := fmt.Sprintf("%s %t %s %v", d.Verdict, d.Cause.Kind == cause.StoppedGuests, d.Reason.Whole(), d.Notes)
			if !regexp.MustCompile(tt.want).MatchString(got) {
				t.Errorf("%s, after a %s: expected %s, got %s", tt.name, phase, tt.want, got)
			}
		}
	}
}

func TestWhatAHostsNoteMeans(t *testing.T) {
	const stopped = `docker aa {"Name":"/shop","StartedAt":"1"}`
	for _, tt := range []struct {
		name, running, docker, shop string
		isLost                      bool
	}{
		{"the deployer was killed", "/new", "second", stopped, true},
		{"the guard has rolled back", "/old", "third", stopped, true},
		{"somebody has switched to another system", "/other", "second", stopped, false},
		{"Docker has not restarted", "/new", "first", stopped, false},
		{"the container is back", "/new", "second", stopped + "\nruns invocation:docker-aa.scope y", false},
		{"it was back, and has finished", "/new", "second", `docker aa {"Name":"/shop","StartedAt":"2"}`, false},
		{"or crashed", "/new", "second", `docker aa {"Name":"/shop","StartedAt":"2","ExitCode":1}`, true},
		{"it was removed", "/new", "second", "", false},
	} {
		var h host.Host
		h.Running = tt.running
		for _, line := range []string{"note 1 /new /old", "runs invocation:docker.service first", "docker-root /d", stopped, "runs invocation:docker-aa.scope x"} {
			h.Guests.Notes = h.Guests.Notes.With(line)
		}
		for line := range strings.SplitSeq("has docker.service\ndocker-root /d\nruns invocation:docker.service "+tt.docker+"\n"+tt.shop, "\n") {
			h.Guests.Now = h.Guests.Now.With(line)
		}
		a := Assess(h, func(string) bool { return false })
		if isLost := len(a.LostGuests) == 1 && a.GuestRecords[0].System == "/new"; isLost != tt.isLost {
			t.Errorf("%s: got %v", tt.name, a.GuestRecords)
		}
	}
}
