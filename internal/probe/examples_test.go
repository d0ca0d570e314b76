package probe

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

type (
	tree    = scripttest.Files
	units   = scripttest.Units
	machine = scripttest.Host
)

const (
	absent   = scripttest.Absent
	folder   = scripttest.Folder
	inactive = scripttest.Inactive
	failed   = scripttest.Failed
	uptime   = scripttest.Uptime

	profile  = "/nix/var/nix/profiles/system"
	baseline = "/run/deploy-ssh/failed-before"
	// invocation, followed by a unit's name, is the link that systemd keeps while the unit runs.
	invocation = "/run/systemd/units/invocation:"
)

var (
	hostFunctions = script("observe.sh", nil)
	unitFunctions = script("units.sh", nil)
)

// example is a host, shell text to run there, and the lines that this should print, joined by "; ".
type example struct {
	name    string
	files   tree
	units   units
	prepare func(h *machine)
	call    string
	want    string
}

func (e example) applyTo(h *machine) {
	h.Put(e.files)
	if e.units != nil {
		h.SetUnits(e.units)
	}
	if e.prepare != nil {
		e.prepare(h)
	}
}

// check tries the functions of a file. Each example has only its differences from the usual one.
func check(t *testing.T, file string, usual example, examples []example) {
	checkWith(t, file, func(_ *testing.T, printed string) string { return printed }, usual, examples)
}

// checkUnits is like check for functions that print facts about units. It compares what package host concludes from those.
func checkUnits(t *testing.T, file string, usual example, examples []example) {
	checkWith(t, file, conclusions, usual, examples)
}

func conclusions(t *testing.T, facts string) string {
	seen, err := host.Parse([]byte(facts + "observed yes\n"))
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, u := range seen.Units {
		for conclusion, applies := range map[string]bool{
			"transient": u.Transient, "earlier-job": u.EarlierJob, "started": u.Started, "restarted": u.Restarted,
			"recovered": u.Recovered, "stopped": u.Stopped, "interrupted": u.Interrupted,
		} {
			if applies {
				lines = append(lines, conclusion+" "+u.Name)
			}
		}
		for _, system := range u.SameJobIn {
			lines = append(lines, "timer-job "+u.Name+" "+system)
		}
		for _, system := range u.SameNetworkIn {
			lines = append(lines, "network-wait "+u.Name+" "+system)
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func checkWith(t *testing.T, file string, read func(*testing.T, string) string, usual example, examples []example) {
	functions := script(file, shell.Vars{"in_profile": "/nix/store/new"})
	for _, e := range examples {
		scripttest.Each(t, e.name, func(t *testing.T, h *machine) {
			usual.applyTo(h)
			e.applyTo(h)
			out := read(t, h.Output(functions+cmp.Or(e.call, usual.call)+"\nexit 0"))
			if got := strings.ReplaceAll(strings.TrimSpace(out), "\n", "; "); got != e.want {
				t.Errorf("\nexpected %s\n     got %s", e.want, got)
			}
		})
	}
}

func withoutSystemd(h *machine) { h.StandIn("systemctl", "echo 'no bus' >&2; exit 1") }

// withJournal gives a host a journal in which systemd has restarted these units, and exports these entries.
func withJournal(export string, restarted ...string) func(*machine) {
	return func(h *machine) {
		h.Put(tree{"/etc/machine-id": "id\n", "/var/log/journal/id/system.journal": ""})
		h.StandIn("date", "echo 2000")
		h.Answer("journalctl", "*_PID=1 MESSAGE_ID=5eb0* -o cat *", scripttest.Print(restarted...), "*-o export *", scripttest.Print(export))
	}
}
