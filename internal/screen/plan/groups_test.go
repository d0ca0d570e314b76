package plan

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Two nodes whose addresses are swapped must not look like two hosts that keep their names.
func TestAnotherMachinesNameIsShown(t *testing.T) {
	renamed := func(node, address, from string) report.Planned {
		n := switching(node, edited("/etc/hostname", from+"\n", node+"\n"), edited("/etc/listen", "", address+" "+node+"\n"))
		n.Host, n.HostName = address, from
		n.Renaming = "the host name changes from " + from + " to " + node
		n.Warnings = message.Each(n.Renaming)
		return n
	}
	for name, tt := range map[string]struct {
		all  []report.Planned
		want []string
	}{
		"swapped": {
			[]report.Planned{renamed("db", "10.0.0.1", "web"), renamed("web", "10.0.0.2", "db")},
			[]string{"-web\n    +db\n", "-db\n    +web\n", "+<host> <node>\n", "! db: the host name changes from web to db\n", "! web: the host name changes from db to web\n"},
		},
		"reached by their old names": {
			[]report.Planned{renamed("db", "one", "one"), renamed("web", "two", "two")},
			[]string{"-one\n    +db\n", "-two\n    +web\n"},
		},
		"new from one image": {
			[]report.Planned{renamed("db", "10.0.0.1", "nixos"), renamed("web", "10.0.0.2", "nixos")},
			[]string{"-nixos\n    +<node>\n", "! db, web: the host name changes from nixos to <node>\n"},
		},
	} {
		text := plannedText(tt.all, report.Summary{}, screen.Layout{Width: 80})
		for _, want := range tt.want {
			if !strings.Contains(text, want) {
				t.Errorf("%s: no %q in\n%s", name, want, text)
			}
		}
	}
}

func TestWhatLooksLikeTheSameChange(t *testing.T) {
	in := func(name, block string) report.Planned {
		return switching(name, edited("/etc/ssh/sshd_config", block+"\n", block+"\nPermitRootLogin yes\n"))
	}
	blocks := []report.Planned{in("a", "Match Address 10.0.0.1"), in("b", "Match all"), in("c", "Match all")}
	long := func(name, last string) report.Planned {
		return switching(name, edited("/etc/f", "", strings.Repeat("line\n", 500)+last+"\n"))
	}
	for name, tt := range map[string]struct {
		form Form
		all  []report.Planned
		want string
	}{
		"other context, short":    {Form{}, blocks, "a, b, c: copy"},
		"other context, -v":       {Form{All: true}, blocks, "b, c: copy"},
		"other context, --diff":   {Form{Diffs: AllDiffs}, blocks, "b, c: copy"},
		"other ends of cut diffs": {Form{}, []report.Planned{long("a", "x"), long("b", "y"), long("c", "y")}, "b, c: copy"},
	} {
		if text := tt.form.Show(tt.all, report.Summary{}, screen.Layout{Width: 80}, false); !strings.HasPrefix(text, tt.want) {
			t.Errorf("%s: begins with %.40q, want %q", name, text, tt.want)
		}
	}
}
