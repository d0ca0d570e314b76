package fleet

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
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

// A weakened pin is in every record of its node, once, and in no other node's.
func TestWeakenedPinIsSaid(t *testing.T) {
	var got []report.Record
	f := &Fleet{
		Identities: map[string]*ssh.Identity{"a": {Pinned: true, Weakened: []string{"X y (options[0])"}}, "b": {Pinned: true}},
		Emit:       func(r report.Record) { got = append(got, r) },
	}
	notes := make([]string, 1, 8) // with room, which a careless append would share
	for _, name := range []string{"a", "b", "no identity"} {
		d := &access{fleet: f, node: nodemap.Node{Name: name}}
		got = nil
		d.emit(report.Record{Phase: &report.Phase{Notes: notes}})
		d.emit(report.Record{Result: &report.Result{Notes: notes}})
		want := 0
		if name == "a" {
			want = 1
		}
		for _, text := range []string{strings.Join(got[0].Phase.Notes, "\n"), strings.Join(got[1].Result.Notes, "\n")} {
			if n := strings.Count(text, "weakened by X y (options[0])"); n != want {
				t.Errorf("node %s: a record says %d times that the pin is weakened, want %d", name, n, want)
			}
		}
	}
}
