package data

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/history"
	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/oracle"
)

// player plays one history on one host.
type player struct {
	rig     *rig.Rig
	host    *machine
	history history.History
	// home is a folder on the deployer, with the history's repository and reports.
	home string
	// deploys counts the runs of all players.
	deploys *atomic.Int64

	oracle *oracle.Oracle
	client client
	head   history.Config
	// offered is the first command of the last result.
	offered string
	// episode is what has happened since the last reading, which had seen this many switches.
	episode      oracle.Episode
	reading      oracle.Host
	seenSwitches int

	outcome
	transcriptMu sync.Mutex
}

// outcome is what a history has shown.
type outcome struct {
	// played counts the events that have begun.
	played int
	// findings has the first of each kind.
	findings                 []finding
	runs                     []oracle.Run
	acknowledged, leftBehind int
	transcript               strings.Builder
}

// finding is one of the oracle's, with the number of events of its history and of deploys of the whole soak until then.
type finding struct {
	oracle.Finding
	events, deploys int
}

// play plays the history, and then deploys without faults. It ends early if orders are missing, because all else would follow from that.
func (p *player) play(ctx context.Context) error {
	p.oracle = oracle.New(p.history)
	p.client.host = p.host.Host
	if err := p.setUp(ctx); err != nil {
		return err
	}
	var clients conc.WaitGroup
	defer clients.Wait()
	ordering, stop := context.WithCancel(ctx)
	defer stop()
	interval := 50 * time.Millisecond
	if p.history.Has(history.Postgres) {
		interval *= 4 // each order starts two processes
	}
	clients.Go(func() { p.client.keepOrdering(ordering, interval) })
	if p.history.Has(history.Worker) {
		clients.Go(func() { p.client.keepWorkerBusy(ordering) })
	}
	if p.client.awaitAnswer(ctx, time.Minute) == nil {
		return errors.New("the service of the first system doesn't answer")
	}
	if _, err := p.judge(ctx); err != nil {
		return err
	}

	for _, e := range p.history.Events {
		p.played++
		p.note("== %v", e)
		if err := p.playEvent(ctx, e); err != nil || p.hasLostOrders() {
			return err
		}
	}
	return p.finish(ctx)
}

func (p *player) setUp(ctx context.Context) error {
	if p.history.Has(history.Postgres) && !p.host.hasPostgres {
		if err := installPostgres(ctx, p.host.Host); err != nil {
			return err
		}
		p.host.hasPostgres = true
	}
	if _, err := p.rig.Deployer.Sh(ctx, fmt.Sprintf("mkdir -p %[1]s && cp -r %[2]s %[1]s/fleet && git init -qb main %[1]s/fleet", p.home, rigworld.Flake)); err != nil {
		return err
	}
	if err := p.commit(ctx, p.history.First()); err != nil {
		return err
	}
	toplevel, err := p.onDeployer(ctx, "nix build --no-link --print-out-paths .#toplevel")
	if err != nil {
		return err
	}
	return p.host.install(ctx, p.rig, strings.TrimSpace(toplevel))
}

func (p *player) playEvent(ctx context.Context, e history.Event) (err error) {
	switch {
	case e.Action.IsCommit():
		return p.commit(ctx, p.head.After(e.Action))
	case e.Action == history.Paste:
		err = p.paste(ctx)
	case e.Action == history.Reboot:
		err = p.reboot(ctx)
	default:
		err = p.deploy(ctx, e)
	}
	if err == nil && e.Then == history.Apply {
		err = p.deploy(ctx, history.Event{Action: history.Apply})
	}
	if err == nil && e.Then == history.Reboot {
		err = p.reboot(ctx)
	}
	if err == nil {
		_, err = p.judge(ctx)
	}
	return err
}

// finish ends the faults, and gives the program two runs to bring the host to the newest commit.
func (p *player) finish(ctx context.Context) error {
	p.note("== the faults have ended")
	if p.head.Broken {
		if err := p.commit(ctx, p.head.After(history.Fix)); err != nil {
			return err
		}
	}
	var stuck []oracle.Finding
	for range 2 {
		if err := p.deploy(ctx, history.Event{Action: history.Apply}); err != nil {
			return err
		}
		episode, err := p.judge(ctx)
		if err != nil || p.hasLostOrders() {
			return err
		}
		stuck = p.oracle.JudgeEnd(episode)
		if stuck == nil {
			break
		}
	}
	p.report(stuck)
	return nil
}

// judge waits until the host is at rest, reads it, and has the oracle judge the episode that ends there.
func (p *player) judge(ctx context.Context) (oracle.Episode, error) {
	e := p.episode
	p.episode = oracle.Episode{}
	isIdle, err := p.host.awaitIdle(ctx, patience, func(running string) bool { return running == "" })
	if err != nil {
		return e, err
	}
	if !isIdle {
		return e, fmt.Errorf("the host is still busy after %v", patience)
	}

	got := p.client.awaitAnswer(ctx, answerTimeout)
	e.Head = p.head
	e.Acknowledged = p.client.take()
	host, switches, err := p.host.read(ctx)
	if err != nil {
		return e, err
	}
	if got != nil {
		host.Answers = &got.Place
	}
	if e.Rebooted {
		p.seenSwitches = 0
	}
	e.Host = host
	e.Switches = switches[p.seenSwitches:]
	p.reading = host
	p.seenSwitches = len(switches)
	p.note("the host has switched to %v, runs %s and boots %s; the service is %v", e.Switches, host.Runs, host.Boots, host.Answers)

	p.runs = append(p.runs, e.Runs...)
	p.acknowledged += len(e.Acknowledged)
	p.report(p.oracle.Judge(e))
	p.leftBehind = p.oracle.LeftBehind(host)
	if p.leftBehind > 0 {
		status, err := p.look(ctx, "deploy-ssh status "+p.host.Name)
		if err != nil {
			return e, err
		}
		p.report(p.oracle.JudgeStatus(host, status))
	}
	return e, nil
}

func (p *player) report(found []oracle.Finding) {
	for _, f := range found {
		p.note("FOUND %s: %s", f.Kind, f.Text)
		if !p.hasFound(f.Kind) {
			p.findings = append(p.findings, finding{Finding: f, events: p.played, deploys: int(p.deploys.Load())})
		}
	}
}

func (p *player) hasFound(kind oracle.Kind) bool {
	return slices.ContainsFunc(p.findings, func(f finding) bool { return f.Kind == kind })
}

func (p *player) hasLostOrders() bool { return p.hasFound(oracle.Lost) || p.hasFound(oracle.Destroyed) }

// note adds a line to the transcript, with the time in UTC as in the host's journal.
func (p *player) note(format string, args ...any) {
	p.transcriptMu.Lock()
	defer p.transcriptMu.Unlock()
	fmt.Fprintln(&p.transcript, time.Now().UTC().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// onDeployer runs a script that must succeed in the player's repository.
func (p *player) onDeployer(ctx context.Context, script string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	out, err := p.rig.Deployer.Run(ctx, rig.Cmd{Args: append([]string{"sh", "-ec", script, "sh"}, args...), Dir: p.home + "/fleet"})
	if err == nil && out.Code != 0 {
		err = fmt.Errorf("%s: exit code %d: %s", script, out.Code, out.Stderr)
	}
	return out.Stdout, err
}
