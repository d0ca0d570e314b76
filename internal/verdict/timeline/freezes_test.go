package timeline

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestFreezes(t *testing.T) {
	type events = []host.FreezeEvent
	froze := func(who string, minute int, reason string) host.FreezeEvent {
		return host.FreezeEvent{Freeze: host.Freeze{By: host.Deployer{User: who}, Time: at(minute), Reason: reason}}
	}
	lifted := func(who string, minute int) host.FreezeEvent {
		e := froze(who, minute, "")
		e.Lifted = true
		return e
	}
	slow := froze("ann", 20, "slow")
	const deploy = "10 deploy ci a db=switched web=switched"
	for _, tt := range []struct {
		name    string
		web, db events
		present *host.Freeze
		want    string
	}{
		{"there are none", nil, nil, nil, deploy},
		{"one command for two hosts", events{slow, lifted("bob", 40)}, events{froze("ann", 21, "slow"), lifted("bob", 40)}, nil,
			"40 lift bob db=lifted web=lifted; 20 freeze ann db=frozen web=frozen slow; " + deploy},
		{"another reason", events{slow}, events{froze("ann", 21, "down")}, nil, "21 freeze ann db=frozen down; 20 freeze ann web=frozen slow; " + deploy},
		{"another person", events{slow}, events{froze("bob", 21, "slow")}, nil, "21 freeze bob db=frozen slow; 20 freeze ann web=frozen slow; " + deploy},
		{"a later command", events{slow}, events{froze("ann", 25, "slow")}, nil, "25 freeze ann db=frozen slow; 20 freeze ann web=frozen slow; " + deploy},
		{"in one second", events{slow, lifted("ann", 20)}, events{slow, lifted("ann", 20)}, nil, "20 lift ann db=lifted web=lifted; 20 freeze ann db=frozen web=frozen slow; " + deploy},
		{"frozen again", events{slow}, events{lifted("bob", 20), froze("ann", 21, "slow")}, nil,
			"21 freeze ann db=frozen slow; 20 lift bob db=lifted; 20 freeze ann web=frozen slow; " + deploy},
		{"the present freeze is in the history", events{slow}, nil, &slow.Freeze, "20 freeze ann web=frozen slow; " + deploy},
		{"the history lacks it", nil, nil, &slow.Freeze, "20 freeze ann web=frozen slow; " + deploy},
		{"it is damaged", nil, nil, &host.Freeze{Unreadable: true}, deploy},
		{"it is older", events{froze("ann", 5, "")}, nil, nil, deploy + "; 5 freeze ann web=frozen"},
		{"a run that began by freezing", events{froze("ci", 10, "")}, nil, nil, deploy + "; 10 freeze ci web=frozen"},
	} {
		db, web := newMachine(), newMachine()
		web.deploy("ci", "a", 10)
		db.deploy("ci", "a", 30) // after most of the freezes
		freezes := slices.Concat(FreezeEntries("web", tt.web, tt.present), FreezeEntries("db", tt.db, nil))
		var rows []string
		for _, c := range WithFreezes(Changes(slices.Concat(web.entries(t, "web"), db.entries(t, "db"))), freezes) {
			rows = append(rows, strings.TrimSpace(describe(c)+" "+c.Reason))
		}
		if got := strings.Join(rows, "; "); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

func TestSubjects(t *testing.T) {
	changes := []Change{{Revisions: []string{"a-dirty", "b"}}, {Revisions: []string{"c"}}}
	if got := Commits(changes); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("the commits are %v", got)
	}
	AddSubjects(changes, map[string]string{"a": "Raise the cache"})
	if !maps.Equal(changes[0].Subjects, map[string]string{"a-dirty": "Raise the cache"}) || len(changes[1].Subjects) > 0 {
		t.Errorf("got %+v", changes)
	}
}
