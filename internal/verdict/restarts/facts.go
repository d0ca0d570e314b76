package restarts

import (
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Facts are what a host says before the restarts; see survey.sh in package placement, and folder.sh for the notes.
type Facts struct {
	// Changed are the units that use a changed secret, each with its last run before the change. They have no state.
	Changed Units
	// Restored says that the last change has brought the old secrets back.
	Restored bool
	// RanAtChange are the runs of all units at that change.
	RanAtChange []string
	// Restarted are those of earlier tries, each with the state that it had before.
	Restarted Units
	// FailedBefore are the units that had failed before each of those tries. It counts only with HasFailedBefore.
	FailedBefore    []string
	HasFailedBefore bool
	// HasUnproven says that a failed deploy has left secrets, and HasOutside that the change has placed one outside our folder.
	HasUnproven, HasOutside bool
	// FilledIn are the paths of the secrets that the change has placed where the host had none, or only an unproven one.
	FilledIn []string
	// Barred are the units that can't read their secret, because it doesn't have its owner yet.
	Barred []string
	// Waiting are the services that wait for secrets; see nix/secrets.nix.
	Waiting []string
	// Supplied are the services that name one of FilledIn. The host describes them only when it is given their names.
	Supplied []string
	Graph
}

// ParseFacts reads the answer of survey.sh.
func ParseFacts(answer string) (Facts, error) {
	var f Facts
	flags := map[string]*bool{"restored": &f.Restored, "has-failed-before": &f.HasFailedBefore, "has-unproven": &f.HasUnproven, "has-outside": &f.HasOutside}
	names := map[string]*[]string{
		"ran-at-change": &f.RanAtChange, "failed-before": &f.FailedBefore, "filled-in": &f.FilledIn,
		"barred": &f.Barred, "waiting": &f.Waiting, "supplied": &f.Supplied,
	}
	for line := range strings.Lines(answer) {
		switch word := strings.Fields(line); {
		case len(word) == 2 && flags[word[0]] != nil:
			*flags[word[0]] = true
		case len(word) == 2 && names[word[0]] != nil:
			*names[word[0]] = append(*names[word[0]], word[1])
		case len(word) >= 3 && word[0] == "changed":
			f.Changed = append(f.Changed, Unit{Name: word[1], Run: word[2]})
		case len(word) >= 3 && word[0] == "restarted":
			f.Restarted = append(f.Restarted, Unit{Name: word[1], State: State(word[2])})
		case f.Graph.addLine("before", word):
		default:
			return Facts{}, fmt.Errorf("the line %q is no fact about units", strings.TrimSpace(line))
		}
	}
	return f, nil
}

// Aftermath is what a host says after the restarts; see settle.sh in package placement.
type Aftermath struct {
	// Undone says that the guard had already rolled back, so that nothing was restarted.
	Undone bool
	// Restarted has [Plan.Followed] right after the restarts.
	Restarted Graph
	// Steady has the states of [Plan.Reported] when all services were steady again.
	Steady Graph
	// Unsupplied are the units that need a secret which stays missing, with instances in the place of templates. Lacking has them.
	Unsupplied []string
	Lacking    Graph
}

// ParseAftermath reads the answer of settle.sh. It returns the other lines, which are the reading of the host.
func ParseAftermath(answer string) (a Aftermath, rest string) {
	rest = lists.WithoutLines(answer, func(line string) bool { return a.addLine(strings.Fields(line)) })
	return a, rest
}

func (a *Aftermath) addLine(word []string) bool {
	switch {
	case len(word) == 2 && word[0] == "restarts-undone":
		a.Undone = true
	case len(word) == 2 && word[0] == "unsupplied":
		a.Unsupplied = append(a.Unsupplied, word[1])
	default:
		return a.Restarted.addLine("restarted", word) || a.Steady.addLine("steady", word) || a.Lacking.addLine("lacking", word)
	}
	return true
}

// addLine reads "LABEL-state UNIT STATE RUN" or "LABEL-property UNIT KEY VALUE...", and reports whether the line was one of them.
func (g *Graph) addLine(label string, word []string) bool {
	if len(word) < 4 {
		return false
	}
	if g.States == nil {
		g.States = map[string]Unit{}
		g.Properties = systemd.Units{}
	}
	switch name := word[1]; word[0] {
	case label + "-state":
		g.States[name] = Unit{name, State(word[2]), word[3]}
	case label + "-property":
		if g.Properties[name] == nil {
			g.Properties[name] = systemd.Unit{}
		}
		g.Properties[name][word[2]] = strings.Join(word[3:], " ")
	default:
		return false
	}
	return true
}
