package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Elsewhere is a node's system on a build host.
type Elsewhere struct {
	On     *closure.BuildHost
	System host.System
	Err    error
	// Replace, if not nil, has another build host build the system if On has died. It returns nothing if On still answers.
	Replace func(context.Context) (*closure.BuildHost, error)
}

// supply is how a node gets its closure.
type supply struct {
	*profile.Work
	tools *Tools
	built *Elsewhere
	// early is the copy that began before the node's turn, until the turn has come to it.
	early *earlyCopy
	// silent is set while the turn has not come to the copy, whose progress nobody sees then.
	silent atomic.Bool
	// ordered is the last copy that has begun; nil without one.
	ordered atomic.Pointer[closure.Job]
}

// earlyCopy has the events of a copy that began before its node's turn. They belong to it until done is closed.
type earlyCopy struct {
	cancel context.CancelFunc
	done   chan struct{}
	copied record.Event
	ended  record.Ended
	bootID string // of the host, when the copy began
}

func (s *supply) buildHost() *closure.BuildHost {
	if s.built == nil {
		return nil
	}
	return s.built.On
}

// LacksClosure reports whether the deploy will copy something that no early copy brings, as far as [Worker.Ahead] shows.
func (w *Worker) LacksClosure() bool {
	p := w.Record.Plan()
	return w.supply.early == nil && w.Record.End() == nil && p.End == nil && p.Takes(job.Copy) && p.Copies() && w.Unmet() == nil && w.Session.WouldOwn(p.Host.MachineID)
}

// CopyAhead prepares a copy before the node's turn, which the returned function makes. The turn may begin meanwhile.
func (w *Worker) CopyAhead(ctx context.Context) func() {
	ctx, cancel := context.WithCancel(ctx)
	c, p := &earlyCopy{cancel: cancel, done: make(chan struct{})}, w.Record.Plan()
	c.bootID = p.Host.BootID
	w.supply.early = c
	w.supply.silent.Store(true)
	return func() {
		defer close(c.done)
		defer cancel()
		began := time.Now()
		if caught := bug.Catch(func() { c.copied = w.supply.send(ctx, p) }); caught != nil {
			c.copied = record.Panicked(caught.String())
		}
		c.ended = w.Ended(began)
	}
}

// await waits for the end of an early copy, which uses the connection and may make a new one.
func (s *supply) await() {
	if s.early != nil {
		<-s.early.done
	}
}

// underWay reports whether an early copy has not ended. It uses the connection.
func (s *supply) underWay() bool {
	if s.early == nil {
		return false
	}
	select {
	case <-s.early.done:
		return false
	default:
		return true
	}
}

// takeEarlyCopy waits for the copy that began before the turn, and reports whether there is one that counts. One that
// failed before the turn doesn't: an earlier node may have been in its way.
func (s *supply) takeEarlyCopy() bool {
	c, failureCounts := s.early, s.underWay()
	if s.early = nil; c == nil {
		return false
	}
	s.silent.Store(false)
	<-c.done
	// A host that builds its system lacks that until then.
	collected := s.Record.Plan().At.After(c.ended.At) && !s.Record.Plan().Host.Valid && !s.Record.Plan().BuildsOnHost
	rebooted := s.Record.Plan().Host.BootID != c.bootID // a power cut may have damaged the copy
	if failed := s.Record.Would(c.copied) != nil; failed && !failureCounts || !failed && (collected || rebooted) {
		return false
	}
	s.Record.Add(record.Began{Phase: job.Copy, Ahead: true})
	s.Record.Add(c.copied)
	s.EndPhase(c.ended)
	return true
}

// abandon ends a copy to which the turn has not come, and says what it left on the host.
func (s *supply) abandon() record.Note {
	c := s.early
	if s.early = nil; c == nil {
		return ""
	}
	c.cancel()
	<-c.done
	switch copied, ended := c.copied.(record.Copied); {
	case ended && copied.Failure == nil:
		return message.CopiedAhead + " and stays in the host's store until it is collected as garbage"
	case copied.Sent != nil:
		return "a copy of the closure had begun before the node's turn and was stopped; paths that have arrived stay in the host's store until they are collected as garbage"
	}
	return ""
}

func (s *supply) copy(ctx context.Context) { s.Record.Add(s.send(ctx, s.Record.Plan())) }

// send is [supply.sendOnce], repeated with another build host whenever the node's build host has died.
func (s *supply) send(ctx context.Context, p *job.Plan) record.Copied {
	var notes []string
	for {
		e := s.sendOnce(ctx, p)
		e.Notes = append(e.Notes, notes...)
		if e.Failure == nil || s.built == nil || s.built.Replace == nil || ctx.Err() != nil {
			return e
		}
		next, err := s.built.Replace(ctx)
		if err != nil {
			e.Notes = append(e.Notes, "no other build host could take over: "+err.Error())
		}
		if next == nil {
			return e
		}
		notes = append(notes, fmt.Sprintf("build host %s was lost, so %s built the system again", s.built.On.Name, next.Name))
		s.built.On = next
	}
}

// sendOnce sends the closure to the host, or that of the derivation if the host builds. It leaves the record alone.
func (s *supply) sendOnce(ctx context.Context, p *job.Plan) record.Copied {
	var repaired []string
	if p.Host.Valid && !p.BuildsOnHost {
		var err error
		if repaired, err = s.verify(ctx, p, report.Copy); err != nil {
			return record.Copied{Failure: s.Fail(ctx, err)}
		}
	}
	if !p.Copies() {
		return record.Copied{Detail: "the closure is already on the host", Notes: repaired}
	}
	order := s.newOrder(p, report.Copy)
	order.Needs = p.HostNeeds()
	order.Derivations = p.BuildsOnHost
	if !p.Host.Valid && p.BuildsOnHost {
		order.Toplevel = p.Node.DrvPath.String()
	} else if !p.Host.Valid {
		order.Toplevel = p.ToBoot()
	}
	began := time.Now()
	sent, err := s.deliver(ctx, p, order)
	e := record.Copied{Detail: fmt.Sprintf("%v in %.1fs", sent, time.Since(began).Seconds()), Notes: append(repaired, sent.Notes...), Failure: s.Fail(ctx, err)}
	if local, ok := errors.AsType[*child.Error](err); ok && local.Killed() {
		e.Failure.Cause.Kind = cause.DeployerMemory
	}
	if s := sent; s.By != "" {
		e.Sent = &report.Copied{
			By: s.By, Why: s.Why, Paths: s.Paths, Missing: s.Missing, FromHere: s.FromHere, FromCaches: s.FromCaches,
			MissingBytes: s.MissingBytes, NarBytes: s.NarBytes, WireBytes: s.WireBytes, Tries: s.Tries,
			BuildHost: s.BuildHost, FromBuildHost: s.FromBuildHost, Patches: (*report.Patches)(s.Patches),
		}
	}
	return e
}

// deliver copies the paths of an order.
func (s *supply) deliver(ctx context.Context, p *job.Plan, order closure.Job) (closure.Sent, error) {
	// Without root the store may not trust the user, and on this machine nothing is to be sent unasked.
	if p.Host.UID == 0 && !p.Here {
		order.Runs = p.Host.Running
	}
	s.ordered.Store(&order)
	if s.tools.Copy != nil {
		return s.tools.Copy(ctx, p.Node.Name, s.Session.CopyTarget(), order)
	}
	return s.copier(p).Copy(ctx, s.target(p), order)
}

// newOrder returns a job without paths, whose progress belongs to a phase.
func (s *supply) newOrder(p *job.Plan, phase report.PhaseName) closure.Job {
	say := func(meter bool) func(string) {
		return func(text string) {
			if !s.silent.Load() {
				s.Log.Say(report.Progress{Phase: phase, Text: text, Meter: meter})
			}
		}
	}
	return closure.Job{Run: s.ID, From: s.buildHost(), BuiltThere: p.BuildsOnHost || p.Here, Meter: say(true), Progress: say(false)}
}

// verify repairs what a power cut has damaged of a system that the host already has. A rollback doesn't wait for that: its
// target was synced to the disk when it was first activated.
func (s *supply) verify(ctx context.Context, p *job.Plan, phase report.PhaseName) (notes []string, err error) {
	bringsSystem := !p.Node.NoSystem && p.Goal != job.GoalSecrets && p.ToBoot() != p.Host.Running
	if !bringsSystem || !p.Policy.Supplies || s.tools.Copy != nil {
		return nil, nil
	}
	order := s.newOrder(p, phase)
	order.Toplevel = p.ToBoot()
	return s.copier(p).Verify(ctx, s.target(p), order)
}

// target is the node's host as a copy sees it.
func (s *supply) target(p *job.Plan) closure.Host {
	if p.Here {
		return hereTarget{s.Session.CopyTarget(), s.Session.Identity.Dir()}
	}
	return s.Session.CopyTarget()
}

// copier is the run's, with the node's settings.
func (s *supply) copier(p *job.Plan) closure.Engine {
	e := s.tools.Copier
	e.NoSubstitute, e.Delta = !p.Settings.Substitutes(), p.Settings.DeltaWhen()
	return e
}

// hereTarget is this machine as a copy sees it. The store has all paths, so the copy only protects them from the garbage
// collector.
type hereTarget struct {
	session.CopyTarget
	dir string
}

var errNoSSH = errors.New("there is no ssh connection to this machine")

func (t hereTarget) Dir() string                                       { return t.dir }
func (hereTarget) Compressed(context.Context) (*ssh.Connection, error) { return nil, errNoSSH }

func (s *supply) inspectOnHost(ctx context.Context, toplevel string) (host.System, error) {
	return retry(ctx, s.Session, func() (host.System, error) { return closure.InspectThere(ctx, s.Session.Remote, toplevel) })
}

// build builds the system on the host, and reads there what the deployer otherwise reads in its own store.
func (s *supply) build(ctx context.Context) {
	p, e := s.Record.Plan(), record.Built{Detail: "the system is already on the host"}
	if p.Copies() {
		began, lines := time.Now(), s.Log.FromHost(report.Build)
		order := closure.Order{Needs: p.HostNeeds(), Output: lines, RunThere: RunThere(s.tools.Call, p.Node.Name, s.Session.Identity)}
		firstError := ""
		order.Report = func(status building.Status) {
			if status.Failure != nil {
				status.Failure.Nodes = []string{p.Node.Name}
				firstError = cmp.Or(firstError, status.Failure.Error)
			}
			s.Log.Say(report.BuildProgress(status, time.Now()))
		}
		if !p.Host.Valid {
			order.System = p.Node.SystemNeed()
		}
		err := s.tools.BuildThere.Run(ctx, s.Session, order)
		lines.Flush()
		e = record.Built{Detail: "built on the host in " + time.Since(began).Round(time.Second/10).String(), Failure: s.Fail(ctx, err)}
		if e.Failure != nil && e.Failure.Interrupted && firstError != "" {
			e.Failure = &cause.Failure{Text: message.Of(firstError)} // the build could no longer succeed
		}
	}
	if e.Failure == nil {
		notes, err := s.verify(ctx, p, report.Build)
		for _, note := range notes {
			s.Record.Add(record.Note(note))
		}
		e.Failure = s.Fail(ctx, err)
	}
	if e.Failure == nil && !p.Node.NoSystem {
		system, err := s.inspectOnHost(ctx, p.ToBoot())
		e.System, e.Failure = system, s.Fail(ctx, err)
		if f := e.Failure; f != nil && !f.Connection && f.Class != cause.OtherMachine {
			f.Class = cause.Forbidden // it is no system
		}
	}
	s.Record.Add(e)
}
