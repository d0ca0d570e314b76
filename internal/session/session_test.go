package session

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestWrongHost(t *testing.T) {
	h := host.Host{Identity: host.Identity{MachineID: "aa"}, HostName: "web1"}
	for _, tt := range []struct {
		name string
		host host.Host
		want nodemap.Expect
		text string
	}{
		{"nothing expected", h, nodemap.Expect{}, ""},
		{"as expected", h, nodemap.Expect{HostName: "web1", MachineID: "aa"}, ""},
		{"another name", h, nodemap.Expect{HostName: "web2"}, "its host name is web1, expected web2"},
		{"another machine", h, nodemap.Expect{MachineID: "bb"}, "its machine id is aa, expected bb"},
		{"both", h, nodemap.Expect{HostName: "x", MachineID: "y"}, "its machine id is aa, expected y; its host name is web1, expected x"},
		{"says nothing", host.Host{}, nodemap.Expect{MachineID: "bb"}, "its machine id is unreadable, expected bb"},
	} {
		if got := unexpected(tt.host, tt.want); got != tt.text {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.text)
		}
	}
}

// showing is a host that answers each script with this machine id, and counts them.
func showing(id string, asked *int) *remotetest.Host {
	return &remotetest.Host{OnScript: func(_ context.Context, _ string, out io.Writer) (int, error) {
		*asked++
		answer := "hostname a\nobserved yes\n"
		if id != "" {
			answer = "machine-id " + id + "\n" + answer
		}
		_, err := io.WriteString(out, answer)
		return 0, err
	}}
}

// asRoot makes a login root by running its sessions on another connection.
type asRoot struct{ remote.Connection }

func (r asRoot) Session(ctx context.Context, _ remote.Connection, s remote.Session) (int, error) {
	return r.Connection.Session(ctx, s)
}

func (asRoot) HasPassword() bool               { return false }
func (asRoot) RetryPasswords(func() bool) bool { return false }
func (asRoot) Renamed(_, _ string)             {}

// knowing is a session that has met the machine with this id.
func knowing(id string) *Session {
	s := Rules{}.Sessions(Target{})[0]
	s.machine.Store(&sighting{Identity: host.Identity{MachineID: id}})
	return s
}

// A node with secrets first asks its host who it is. That answer counts, too.
func TestAnotherMachineBeforeTheProbe(t *testing.T) {
	s := Rules{}.Sessions(Target{})[0]
	s.Remote = remote.New(showing("ours", new(int)), remote.Settings{})
	if _, err := s.Meet(t.Context(), Identifying(false)); err != nil {
		t.Fatal(err)
	}
	s.Remote = remote.New(showing("other", new(int)), remote.Settings{})
	if _, failure := s.Probe(t.Context(), Reading("")); failure == nil || failure.Class != cause.OtherMachine {
		t.Errorf("got %+v, want another machine", failure)
	}
}

// A probe that is tried anew runs on a connection that nobody has vetted.
func TestMachineThatNoLongerShowsItsID(t *testing.T) {
	asked := 0
	s := knowing("ours")
	s.Remote = remote.New(showing("", new(int)), remote.Settings{Elevator: asRoot{showing("", &asked)}})
	s.Node.Expect.HostName, s.Node.Secrets = "a", map[string]nodemap.Secret{"pw": {}}
	if _, err := s.Meet(t.Context(), Reading("")); !errors.As(err, new(*otherMachineError)) || asked > 0 {
		t.Errorf("got %v after %d scripts for root, want another machine and none", err, asked)
	}
}

func TestMachineIDThatOnlyRootReads(t *testing.T) {
	for _, tt := range []struct {
		login, root string
		same        bool
		asked       int
	}{{"", "ours", true, 1}, {"", "other", false, 1}, {"", "", false, 1}, {"other", "ours", false, 0}} {
		asked := 0
		r := remote.New(showing(tt.login, new(int)), remote.Settings{Elevator: asRoot{showing(tt.root, &asked)}})
		err := knowing("ours").vet(t.Context(), r)
		if errors.As(err, new(*otherMachineError)) == tt.same || (err == nil) != tt.same || asked != tt.asked {
			t.Errorf("%+v: %v; root was asked %d times", tt, err, asked)
		}
	}
}

// A weakened pin is in every record of its node, once, and in no other node's.
func TestWeakenedPinIsSaid(t *testing.T) {
	notes := make([]string, 1, 8) // with room, which a careless append would share
	for id, want := range map[*ssh.Identity]int{{Pinned: true, Weakened: []string{"X y (options[0])"}}: 1, {Pinned: true}: 0, nil: 0} {
		phase, result := &report.Phase{Notes: notes}, &report.Result{Notes: message.Each(notes...)}
		log := report.Log{Warnings: (&Target{Identity: id}).Warnings(), Send: func(report.Record) {}}
		log.Emit(report.Record{Phase: phase})
		log.Emit(report.Record{Result: result})
		for _, said := range [][]string{phase.Notes, result.Notes.Whole()} {
			if n := strings.Count(strings.Join(said, "\n"), "weakened by X y (options[0])"); n != want {
				t.Errorf("%+v: a record says %d times that the pin is weakened, want %d", id, n, want)
			}
		}
	}
}
