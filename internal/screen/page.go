package screen

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

//go:embed page.html
var pageTemplate string

// Page is a run as one HTML page. It has no script and loads nothing, so it works in a mail and as an artifact of a CI job.
type Page struct {
	Name, Verb, Source, Goal string
	// Outcome says in a few words how the run ended.
	Outcome string
	Began   time.Time
	Phases  []report.Phase
	// Results has one result for each node, in list order.
	Results []report.Result
	// Summary is nil for a run that has not ended.
	Summary *report.Summary
}

// lane is a row of the timeline: a node, or a phase of the whole run.
type lane struct {
	Name   string
	Result *report.Result
	Phases []report.Phase
}

// problem is a group of [byAdvice].
type problem struct {
	report.Result
	Change   string
	Texts    []nodesText
	Commands []report.Command
}

type nodesText struct {
	Nodes []string
	Text  string
}

// Write writes the page.
func (p Page) Write(w io.Writer) error {
	length := p.length()
	percent := func(seconds float64) string { return fmt.Sprintf("%.2f%%", 100*min(max(seconds/length, 0), 1)) }
	page, err := template.New("page").Funcs(template.FuncMap{
		"text": report.Printable, "lines": report.PrintableLines, "duration": duration, "generations": generations, "rate": rate, "percent": percent,
		"nodes": func(d sharedDanger) []string { return d.nodes },
		"start": func(phase report.Phase) float64 { return max(0, phase.Time.Sub(p.Began).Seconds()-phase.Seconds) },
	}).Parse(pageTemplate)
	if err != nil {
		return err
	}
	return page.Execute(w, map[string]any{"Run": p, "Length": length, "Half": length / 2, "Dangers": dangersOf(p.Results), "Problems": p.problems(), "Lanes": p.lanes()})
}

// length is how many seconds the timeline covers; never 0.
func (p Page) length() float64 {
	length := 0.001
	if p.Summary != nil {
		length = max(length, p.Summary.Seconds)
	}
	for _, phase := range p.Phases {
		length = max(length, phase.Time.Sub(p.Began).Seconds())
	}
	return length
}

func (p Page) lanes() (lanes []lane) {
	byNode := map[string][]report.Phase{}
	for _, phase := range p.Phases {
		byNode[phase.Node] = append(byNode[phase.Node], phase)
	}
	// Builds overlap the evaluation, so they can't share a lane.
	for _, same := range report.GroupBy(byNode[""], func(phase report.Phase) report.PhaseName { return phase.Name }) {
		lanes = append(lanes, lane{Name: string(same[0].Name), Phases: same})
	}
	for _, r := range p.Results {
		lanes = append(lanes, lane{r.Node, &r, byNode[r.Node]})
	}
	return lanes
}

// problems has the worst news first, because people read a page from its top.
func (p Page) problems() (problems []problem) {
	bad := slices.DeleteFunc(slices.Clone(p.Results), func(r report.Result) bool { return r.Verdict.Good() })
	for _, group := range slices.Backward(byAdvice(bad)) {
		one := problem{Result: group[0], Change: changeOf(group[0]), Commands: slices.Concat(jointCommands(group)...)}
		for _, cause := range (Layout{}).causes(group) {
			one.Texts = append(one.Texts, nodesText{cause.Nodes, strings.TrimSpace(cause.text)})
		}
		problems = append(problems, one)
	}
	return problems
}

// rate is the speed of a copy over its whole phase; empty for other phases. Bytes that went by nix copy or through a
// cache were not counted, so it then uses their unpacked size.
func rate(p report.Phase) string {
	if p.Copied == nil || !p.OK || p.Seconds <= 0 {
		return ""
	}
	bytes, what := p.Copied.WireBytes, "sent"
	if bytes == 0 {
		bytes, what = p.Copied.MissingBytes, "unpacked"
	}
	if bytes == 0 {
		return ""
	}
	return fmt.Sprintf("%s %s, %s/s", bytesize.Text(bytes), what, bytesize.Text(int64(float64(bytes)/p.Seconds)))
}
