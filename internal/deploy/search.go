package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// This file runs one search for dangers: it reads the systems, and then asks the host. If either fails, what is known about
// dangers to data stands.

// search says how dangers are searched for.
type search struct {
	// dataLimit bounds the reading of the systems, and the wait for a host that must clear a danger to data. limit bounds the rest.
	// Both count from the start.
	limit, dataLimit time.Duration
	start            time.Time
	// copied says that the host has the new system.
	copied bool
	// lastGood is the system before the running one, if the deploy of that has failed.
	lastGood string
}

// quickSearch is for a host that has both systems.
func quickSearch(limit time.Duration) search {
	return search{limit: limit, dataLimit: limit, copied: true}
}

func (w *Worker) inspect(ctx context.Context, moves []upgrades.Move, how search) record.Inspection {
	how.start = time.Now()
	if how.dataLimit > how.limit {
		defer w.explainWait(ctx, how.limit)()
	}
	found := record.Inspection{Moves: moves}
	for _, move := range moves {
		more, err := w.dangersOf(ctx, move, how)
		found.Dangers, found.Doubts = addDangers(found.Dangers, more.Dangers, move), addDangers(found.Doubts, more.Doubts, move)
		found.Dropped = append(found.Dropped, more.Dropped...)
		found.Alerts = slices.Compact(slices.Sorted(slices.Values(append(found.Alerts, more.Alerts...))))
		if err != nil {
			found.Failure = err.Error()
			break
		}
	}
	return found
}

// explainWait names the flag that skips the search, unless stop is called soon.
func (w *Worker) explainWait(ctx context.Context, after time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	text := "still checking whether the rollback would lose data; to skip that, press Ctrl-C and add --accept-danger " + danger.Unchecked
	progress := report.Progress{Phase: w.Next().Name, Text: text, Warning: true}
	var group conc.WaitGroup
	group.Go(func() {
		if wait.For(ctx, after+time.Second) { // a search that ends at its limit needs no explanation
			w.Log.Say(progress)
		}
	})
	return func() {
		cancel()
		group.Wait()
	}
}

// addDangers appends those that are new and that matter for a move.
func addDangers(all, more []danger.Danger, move upgrades.Move) []danger.Danger {
	for _, d := range more {
		if (d.Kind == danger.Boot || !move.OnlyBoots) && !slices.Contains(all, d) {
			all = append(all, d)
		}
	}
	return all
}

// dangersOf may return dangers together with an error.
func (w *Worker) dangersOf(ctx context.Context, move upgrades.Move, how search) (found record.Inspection, err error) {
	plan, limit := w.Record.Plan(), how.limit
	movesData := !move.OnlyBoots && !move.Erases
	// standing are the dangers that count if the search fails now.
	var standing []danger.Danger
	if movesData {
		limit = how.dataLimit
		standing = danger.Remembered(plan.RememberedDowngrades(move), plan.Rollback != nil)
	}
	var c *danger.Change
	err = w.within(ctx, how.start, limit, func(ctx context.Context) (err error) {
		c, err = w.readChange(ctx, move, how)
		if err == nil && movesData {
			standing = c.Shown()
		}
		return err
	})
	if err != nil {
		return record.Inspection{Dangers: standing}, err
	}
	if w.Record.AcceptsAll(standing) {
		limit = how.limit
	}
	err = w.within(ctx, how.start, limit, func(ctx context.Context) (err error) {
		found, err = w.askAbout(ctx, c, move, how.copied)
		return err
	})
	if err != nil {
		return record.Inspection{Dangers: standing}, err
	}
	return found, nil
}

// within runs a part of the search, and again on a new connection. A bug in a rule is a failed search, and doesn't end the deploy.
func (w *Worker) within(ctx context.Context, start time.Time, limit time.Duration, part func(context.Context) error) error {
	ctx, cancel := context.WithDeadlineCause(ctx, start.Add(limit), errors.New("no answer within "+limit.String()))
	defer cancel()
	return w.Session.Retry(ctx, func() (err error) {
		if caught := bug.Catch(func() { err = part(ctx) }); caught != nil {
			return fmt.Errorf("deploy-ssh has a bug; please report it: %v", caught.Value)
		}
		return err
	})
}

// readChange reads the systems of a move, without the host's facts.
func (w *Worker) readChange(ctx context.Context, move upgrades.Move, how search) (*danger.Change, error) {
	plan := w.Record.Plan()
	systems, err := w.readSystems(ctx, thoroughly(how.copied), move.From, move.To)
	if err != nil {
		return nil, err
	}
	c := &danger.Change{Node: plan.Node.Name, Nodes: w.tools.Nodes, Rollback: plan.Rollback != nil, Login: w.loginMethod()}
	c.MayBeOutdated = plan.MayBeOutdated(move.From)
	c.AfterStep = w.Record.Steps().MayHaveMovedData()
	w.addPreparations(c)
	if c.Old, c.New, err = danger.Pair(ctx, systems[move.From], systems[move.To]); err != nil {
		return nil, err
	}
	if how.lastGood != "" && c.NeedsBeforeFailure() {
		systems, _ = w.readSystems(ctx, thoroughly(how.copied), how.lastGood) // without it, the dangers stand
		c.BeforeFailure = systems[how.lastGood]
	}
	return c, nil
}

// askAbout adds the host's facts to a change, and applies the rules.
func (w *Worker) askAbout(ctx context.Context, c *danger.Change, move upgrades.Move, copied bool) (found record.Inspection, err error) {
	onHost, isContainer := w.hostStore(move.To, thoroughly(copied)), w.Record.Plan().Host.Container != ""
	facts := func(q danger.Questions) (danger.Host, error) { return onHost.Facts(ctx, c.Login.User, q) }
	if move.Erases {
		c.Host, err = facts(c.RebootQuestions())
		return record.Inspection{Dangers: c.ErasedByReboot()}, err
	}
	if !c.Differs() {
		return found, nil
	}
	if c.NeedsNewInitrd() && !isContainer {
		if c.New.Initrd, err = readInitrd(ctx, c.New, onHost, copied); err != nil {
			return found, err
		}
	}
	if err = c.Ask(facts); err != nil {
		return found, err
	}
	c.IsStranger = c.Renames() && !w.knowsHost(ctx)
	c.Host.Container, c.Host.Date = isContainer, time.Now().UTC().Format(time.DateOnly)
	if id := w.Session.Identity; id != nil && len(c.Questions().HostKeys) > 0 {
		c.Login.HostKeys = id.TrustedHostKeys(ctx)
	}
	if c.NeedsOldInitrd() {
		if c.Old.Initrd, err = readInitrd(ctx, c.Old, onHost, true); err != nil {
			return found, err
		}
	}
	if c.NeedsEarlyScripts() {
		if c.EarlyScripts, err = c.New.BeforeAccounts(ctx); err != nil {
			return found, err
		}
	}
	c.Unstarted = w.neverStarted(ctx, c.Old.System, c.New.System)
	dangers, doubts := c.Find()
	return record.Inspection{Dangers: dangers, Doubts: doubts, Dropped: c.DroppedAddresses(dangers), Alerts: c.PortAlerts()}, nil
}
