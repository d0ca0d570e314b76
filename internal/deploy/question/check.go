package question

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/match"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// defaultLimit bounds a check or a fact that sets no limit.
const defaultLimit = 30 * time.Second

// judge finds the answer in what was said.
type judge func(said) steps.Answer

// question is how to ask a check, and how to judge what was said. The short forms ask built-in facts.
func (a *Asker) question(ctx context.Context, c nodemap.Check) (probe, judge, error) {
	if !c.Run.IsZero() {
		return newProbe(c.Run, c.Place, c.Timeout, nil), succeeded, nil
	}
	wanted, judge := facts.Wanted{}, func(fields) steps.Answer { return steps.Answer{} }
	switch {
	case c.Unit != "":
		wanted, judge = facts.Wanted{Name: "unit", Args: map[string]string{"name": c.Unit}}, unitIsActive
	case c.Port != 0:
		wanted, judge = facts.Wanted{Name: "port", Args: map[string]string{"port": strconv.Itoa(c.Port)}}, portIsOpen
	case c.URL != "":
		wanted, judge = facts.Wanted{Name: "url", Args: map[string]string{"url": c.URL}}, answers
	case c.Fact != "":
		return a.factCheck(ctx, c)
	default:
		return probe{}, nil, errors.New("it asks nothing")
	}
	f, err := a.builtIn(wanted, c.Place, c.Timeout)
	return f.probe, func(s said) steps.Answer {
		value, err := f.value(s)
		if err != nil {
			return steps.Answer{Err: err}
		}
		var found fields
		if err := json.Unmarshal(value, &found); err != nil {
			return steps.Answer{Err: err}
		}
		return judge(found)
	}, err
}

// succeeded judges a command.
func succeeded(s said) steps.Answer {
	if s.err != nil {
		return steps.Answer{Err: s.err}
	}
	words := cmp.Or(lastLines(s.words), lastLines(string(s.output)))
	saw := fmt.Sprintf("exit status %d", s.status)
	if words != "" {
		saw += ": " + words
	}
	return steps.Answer{Holds: s.status == 0, Saw: saw}
}

// fields are those of the built-in facts that the short forms ask.
type fields struct {
	Load, Active, Result string
	Open                 bool
	Status               int
	Error                string
}

// unitIsActive counts a unit that reloads, as systemctl is-active does.
func unitIsActive(f fields) steps.Answer {
	switch {
	case f.Active == "active" || f.Active == "reloading" || f.Active == "refreshing":
		return steps.Answer{Holds: true, Saw: f.Active}
	case f.Load == "not-found":
		return steps.Answer{Saw: "there is no such unit", Missing: true}
	case f.Load != "loaded":
		return steps.Answer{Saw: f.Load}
	case f.Result != "" && f.Result != "success":
		return steps.Answer{Saw: f.Active + " (" + f.Result + ")"}
	}
	return steps.Answer{Saw: f.Active}
}

func portIsOpen(f fields) steps.Answer {
	switch {
	case f.Open:
		return steps.Answer{Holds: true, Saw: "open"}
	case f.Error != "":
		return steps.Answer{Saw: steps.Short(f.Error)}
	}
	return steps.Answer{Saw: "nothing listens"}
}

func answers(f fields) steps.Answer {
	if f.Error != "" {
		return steps.Answer{Saw: steps.Short(f.Error)}
	}
	return steps.Answer{Holds: f.Status > 0 && f.Status < 400, Saw: fmt.Sprintf("status %d", f.Status)}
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
		err = errors.New("it has neither `equals` nor `matches`")
	}
	if err != nil {
		return probe{}, nil, err
	}
	f, err := a.fact(ctx, facts.Wanted{Name: c.Fact, Args: c.Args}, c.Place, c.Timeout)
	return f.probe, func(s said) steps.Answer {
		value, err := f.value(s)
		var differs []match.Difference
		if err == nil {
			differs, err = compare(ctx, pattern, value)
		}
		switch {
		case err != nil:
			return steps.Answer{Err: err}
		case len(differs) == 0:
			return steps.Answer{Holds: true, Saw: "as expected"}
		case f.secret:
			return steps.Answer{Saw: "not as expected; the fact is secret"}
		case absent(value) && slices.ContainsFunc(differs, func(d match.Difference) bool { return d.From == "" }):
			return steps.Answer{Saw: facts.Wanted{Name: c.Fact, Args: c.Args}.String() + " doesn't exist", Missing: true}
		}
		if _, ofMap := a.Node.Facts[c.Fact]; ofMap && a.Withholds {
			return steps.Answer{Saw: "not as expected " + message.Withheld}
		}
		for i, d := range differs {
			if d.At == "sha256" { // digests don't help to understand how two contents differ
				differs[i] = match.Difference{From: steps.OtherContent}
			}
		}
		return steps.Answer{Saw: match.Join(differs), Differs: differs}
	}, err
}

// absent reports whether a fact says that what it is about doesn't exist. Then it lacks all other fields.
func absent(value json.RawMessage) bool {
	var found struct{ Exists *bool }
	return json.Unmarshal(value, &found) == nil && found.Exists != nil && !*found.Exists
}
