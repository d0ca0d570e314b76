package question

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/match"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// defaultLimit bounds a check or a fact that sets no limit.
const defaultLimit = 30 * time.Second

// judge finds the answer in what was said.
type judge func(said) Answer

// question is how to ask a check, and how to judge what was said. The short forms ask built-in facts.
func (a *Asker) question(ctx context.Context, c nodemap.Check) (probe, judge, error) {
	if !c.Run.IsZero() {
		return newProbe(c.Run, c.Place, c.Timeout, nil), succeeded, nil
	}
	wanted, judge := Wanted{}, func(fields) Answer { return Answer{} }
	switch {
	case c.Unit != "":
		wanted, judge = Wanted{"unit", map[string]string{"name": c.Unit}}, unitIsActive
	case c.Port != 0:
		wanted, judge = Wanted{"port", map[string]string{"port": strconv.Itoa(c.Port)}}, portIsOpen
	case c.URL != "":
		wanted, judge = Wanted{"url", map[string]string{"url": c.URL}}, answers
	case c.Fact != "":
		return a.factCheck(ctx, c)
	default:
		return probe{}, nil, errors.New("it asks nothing")
	}
	f, err := a.builtIn(wanted, c.Place, c.Timeout)
	return f.probe, func(s said) Answer {
		value, err := f.value(s)
		if err != nil {
			return Answer{Err: err}
		}
		var found fields
		if err := json.Unmarshal(value, &found); err != nil {
			return Answer{Err: err}
		}
		return judge(found)
	}, err
}

// succeeded judges a command.
func succeeded(s said) Answer {
	if s.err != nil {
		return Answer{Err: s.err}
	}
	words := lastLines(s.words)
	if words == "" {
		words = lastLines(string(s.output))
	}
	saw := fmt.Sprintf("exit status %d", s.status)
	if words != "" {
		saw += ": " + words
	}
	return Answer{Holds: s.status == 0, Saw: saw}
}

// fields are those of the built-in facts that the short forms ask.
type fields struct {
	Load, Active, Result string
	Open                 bool
	Status               int
	Error                string
}

// unitIsActive counts a unit that reloads, as systemctl is-active does.
func unitIsActive(f fields) Answer {
	switch {
	case f.Active == "active" || f.Active == "reloading" || f.Active == "refreshing":
		return Answer{Holds: true, Saw: f.Active}
	case f.Load == "not-found":
		return Answer{Saw: "there is no such unit", Missing: true}
	case f.Load != "loaded":
		return Answer{Saw: f.Load}
	case f.Result != "" && f.Result != "success":
		return Answer{Saw: f.Active + " (" + f.Result + ")"}
	}
	return Answer{Saw: f.Active}
}

func portIsOpen(f fields) Answer {
	switch {
	case f.Open:
		return Answer{Holds: true, Saw: "open"}
	case f.Error != "":
		return Answer{Saw: short(f.Error)}
	}
	return Answer{Saw: "nothing listens"}
}

func answers(f fields) Answer {
	if f.Error != "" {
		return Answer{Saw: short(f.Error)}
	}
	return Answer{Holds: f.Status > 0 && f.Status < 400, Saw: fmt.Sprintf("status %d", f.Status)}
}

// factCheck compares a fact with what is wanted.
func (a *Asker) factCheck(ctx context.Context, c nodemap.Check) (probe, judge, error) {
	var pattern *match.Pattern
	var err error
	switch {
	case c.Is != nil:
		pattern, err = match.Is(c.Is)
	case c.Matches != nil:
		pattern, err = match.Like(c.Matches)
	default:
		err = errors.New("it says neither what the fact is nor what it matches")
	}
	if err != nil {
		return probe{}, nil, err
	}
	f, err := a.fact(ctx, Wanted{c.Fact, c.Args}, c.Place, c.Timeout)
	return f.probe, func(s said) Answer {
		value, err := f.value(s)
		var differs []match.Difference
		if err == nil {
			differs, err = compare(ctx, pattern, value)
		}
		switch {
		case err != nil:
			return Answer{Err: err}
		case len(differs) == 0:
			return Answer{Holds: true, Saw: "as wanted"}
		case f.secret:
			return Answer{Saw: "not as wanted; the fact is secret"}
		case absent(value) && slices.ContainsFunc(differs, func(d match.Difference) bool { return d.From == "" }):
			return Answer{Saw: Wanted{c.Fact, c.Args}.String() + " doesn't exist", Missing: true}
		}
		for i, d := range differs {
			if d.At == "sha256" { // digests don't help to understand how two contents differ
				differs[i] = match.Difference{From: OtherContent}
			}
		}
		return Answer{Saw: match.Join(differs), Differs: differs}
	}, err
}

// OtherContent is how a file differs whose digest does.
const OtherContent = "another content"

// absent reports whether a fact says that what it is about doesn't exist. Then it lacks all other fields.
func absent(value json.RawMessage) bool {
	var found struct{ Exists *bool }
	return json.Unmarshal(value, &found) == nil && found.Exists != nil && !*found.Exists
}

// Describe says in a few words what a check asks, for plans: its name, or "nginx.service is active".
func Describe(c nodemap.Check) string {
	from := ""
	if c.OnDeployer() {
		from = " from the deployer"
	}
	switch {
	case c.Name != "":
		return c.Name
	case len(c.Run.Words) > 0:
		return short(shell.Line(c.Run.Words...))
	case c.Run.Script != "":
		return short(c.Run.Script)
	case c.Unit != "":
		return c.Unit + " is active"
	case c.Port != 0:
		return fmt.Sprintf("port %d is open%s", c.Port, from)
	case c.URL != "":
		return c.URL + " answers" + from
	}
	return short(Wanted{c.Fact, c.Args}.String())
}
