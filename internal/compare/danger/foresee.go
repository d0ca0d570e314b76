package danger

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// This file words the dangers for a pull request, where no host is asked.

// Foresee returns the moves and losses of data, the changes of databases and the major downgrades that two systems show without a host.
func Foresee(before, after *system.System, modules Modules) (all []Danger) {
	c := Change{Old: System{System: before}, New: System{System: after}, Modules: modules}
	add := func(name string, findings []finding) {
		for _, f := range findings {
			all = append(all, c.danger(name, Data, f))
		}
	}
	for _, m := range c.moves() {
		text := fmt.Sprintf("%s would look for its data in %s instead of %s", m.Service.Title(), m.To, m.From)
		if m.IsCluster {
			add("postgresql", c.losesCluster(m, text, empty))
		} else if m.Certain {
			add("state-directory", c.loses(text, Copy{m.From, m.To}, empty))
		}
	}
	for _, loss := range c.losses() {
		if loss.Certain {
			add("state-directory", []finding{lossFinding(loss)})
		}
	}
	for _, d := range c.departures() {
		add("database", []finding{departureFinding(d, "")})
	}
	add("downgrade", c.downgradesOnData(func(p system.Path) bool { return p.Certainty >= system.Likely }, func(system.Move) bool { return false }))
	return all
}

// InReview adds to a result of [Foresee] what a deploy would do about it. old is the node in the earlier revision.
func (d Danger) InReview(old, node nodemap.Node) Danger {
	effect := effectOf(d.Acceptance())
	if d.Accepted = node.Deploy.Accepts(d.Name, d.Subject); d.Accepted || !node.Deploy.RefusesDangers() {
		d.Text += "; nothing refuses this, so unless the data is in place, " + effect
		return d
	}
	d.Text += "; the host decides whether the deploy is refused"

	var names []string
	bringsStep := false
	for _, step := range node.Before {
		isNew := !slices.ContainsFunc(old.Before, func(o nodemap.Step) bool { return o.Name == step.Name })
		isOfEarlierChange := step.Module != "" && !isNew // the line of a finished move may stay
		if d.MayBeRemovedBy(step) && !isOfEarlierChange {
			names = append(names, strconv.Quote(step.Name))
			bringsStep = bringsStep || isNew
		}
	}
	d.Advice += fmt.Sprintf("\nIf you accept the danger instead, %s. For that, put this in the node: %s", effect, MapLine(node.Deploy.Accepted(), d.Acceptance()))
	if len(names) == 0 {
		return d
	}
	steps := "The deploy first runs the step " + strings.Join(names, " and the step ") + ", and is refused unless the data is then in place."
	if bringsStep { // the author has most likely followed the advice
		d.Advice = steps
	} else {
		d.Advice = steps + "\n" + d.Advice
	}
	return d
}
