package deploy

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/storefiles"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// dangerLimit bounds the search for dangers on one host. A status is in a hurry, and so is a rollback, unless data is at stake.
const (
	dangerLimit         = 2 * time.Minute
	statusDangerLimit   = 20 * time.Second
	rollbackDangerLimit = 10 * time.Second
)

// warnOfDangers looks for dangers and upgrades once the host has the new system, and before anything else changes there.
func (w *Worker) warnOfDangers(ctx context.Context) {
	next := w.Next()
	if !job.Recheck.Precedes(next) || next == job.Done || w.Record.Written() == job.System {
		return
	}
	if plan := w.Record.Plan(); plan.Upgrades.Matter && (plan.Upgrades.NeedsComparison || plan.Comparison.Failure != nil) {
		w.Record.Add(w.compareServices(ctx, plan, thoroughly(true)))
	}
	deadline := time.Now().Add(rollbackDangerLimit)
	if w.job.SkipsDangers() {
		deadline = time.Now()
	}
	found, due := w.findDangers(ctx, true)
	if due && !w.Record.Add(found) {
		return
	}
	w.announceUpgrades(ctx, time.Until(deadline))
	w.warnOfSameUnits(ctx)
	if !due {
		return
	}
	for _, d := range w.Record.Dangers() {
		if !d.Accepted {
			w.Log.Say(report.Progress{Phase: next.Name, Text: "DANGER: " + d.Text, Warning: true})
		}
	}
	for _, alert := range w.Record.Alerts() {
		w.Log.Say(report.Progress{Phase: next.Name, Text: "! " + alert, Warning: true})
	}
	if found.OwnService.Stops { // the run may not live to show its notes
		w.Log.Say(report.Progress{Phase: next.Name, Text: found.OwnService.Warning(), Warning: true})
	}
}

// recheckDangers searches again after the steps in `before`, if they may have removed a danger.
func (w *Worker) recheckDangers(ctx context.Context) {
	if len(w.Record.PendingDangers()) > 0 {
		w.warnOfDangers(ctx)
	}
}

// findDangers reports false if there is nothing to look for. copied says that the host has the new system.
func (w *Worker) findDangers(ctx context.Context, copied bool) (found record.Inspection, due bool) {
	found.Moves = w.Record.Plan().Moves()
	if w.tools.Nodes == nil || len(found.Moves) == 0 || w.Record.Inspected(found.Moves) {
		return found, false
	}
	how := search{limit: dangerLimit, dataLimit: dangerLimit, copied: copied, lastGood: w.Record.Plan().BeforeFailure()}
	if w.job.Policy.IsUrgent {
		how.limit = rollbackDangerLimit
		if !w.job.Settings.RefusesDangers() {
			how.dataLimit = rollbackDangerLimit
		}
	}
	if w.job.SkipsDangers() {
		found.Failure = "skipped, as you have asked"
	} else {
		found = w.inspect(ctx, found.Moves, how)
	}
	w.checkNameAddresses(ctx, &found)
	found.Effects = w.foreseeEffects(ctx)
	found.OwnService = w.inspectOwnService(ctx, how.limit)
	return w.Record.AroundSteps(found), ctx.Err() == nil // the next phase reports an interrupt
}

// lookupLimit bounds the lookup of a host's name.
const lookupLimit = 5 * time.Second

// checkNameAddresses adds an alert for each dropped address that belongs to the name to which we connect.
func (w *Worker) checkNameAddresses(ctx context.Context, found *record.Inspection) {
	if len(found.Dropped) == 0 || !w.loginMethod().ByName {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookupLimit)
	defer cancel()
	name := w.Session.Identity.Effective.Get("hostname")
	resolved, err := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	if err != nil { // perhaps only a jump host knows the name
		text := fmt.Sprintf("could not check whether %s resolves to an address that goes away, such as %s", name, found.Dropped[0])
		found.Doubts = append(found.Doubts, danger.Danger{Name: "address", Text: text})
	}
	found.Alerts = append(found.Alerts, danger.AddressAlerts(name, resolved, found.Dropped)...)
}

func (w *Worker) loginMethod() danger.Login {
	plan := w.Record.Plan()
	login := danger.Login{Elevation: w.Session.Elevation(), HasFallback: len(plan.Node.FallbackHosts) > 0, Local: plan.Here}
	login.User, _ = w.Session.Login()
	login.HasOneKey = plan.Node.SSH.Key != ""
	login.HasPassword = w.Session.Remote != nil && w.Session.Remote.HasPassword()
	for stage := range plan.Node.Elevate {
		login.PasswordsOf = append(login.PasswordsOf, plan.Node.Elevate.Account(stage, login.User))
	}
	if id := w.Session.Identity; id != nil {
		login.ForwardsAgent = id.Effective.ForwardsAgent()
		list := func(keyword string) []string {
			return strings.Fields(strings.ReplaceAll(id.Effective.Get(keyword), ",", " "))
		}
		_, err := netip.ParseAddr(id.Effective.Get("hostname"))
		login.ByName, login.Ciphers, login.KeyExchanges = err != nil && !plan.Here, list("ciphers"), list("kexalgorithms")
	}
	return login
}

// readInitrd unpacks that of a system where the system was read. If that fails and the host has it, the host tries.
func readInitrd(ctx context.Context, s danger.System, onHost storefiles.There, hostHasIt bool) (initrd *danger.Initrd, err error) {
	switch store := s.Store.(type) {
	case storefiles.There:
		initrd, err = store.Initrd(ctx, s.InitrdFile)
	case storefiles.Here:
		initrd, err = store.Initrd(ctx, s.InitrdFile)
		if initrd != nil && initrd.Failure != "" && hostHasIt { // it knows more kinds of compression
			initrd, err = onHost.Initrd(ctx, s.InitrdFile)
		}
	}
	if err != nil {
		return nil, err
	}
	return initrd, initrd.ReadLoadable(ctx, s.System)
}

// knowsHost reports whether the operator or a deploy record says that the host is the node's machine.
func (w *Worker) knowsHost(ctx context.Context) bool {
	p := w.Record.Plan()
	if planned, ok := p.Planned[p.Node.Name]; ok { // the plan was made for this very machine
		return !slices.ContainsFunc(planned.Dangers, func(d danger.Danger) bool { return d.Kind == danger.WrongSystem })
	}
	if w.Session.Proven() || w.Session.Replaces(p.Host) {
		return true
	}
	if i := slices.IndexFunc(p.Host.Origins, func(o host.Origin) bool { return o.Node() != "" }); i >= 0 {
		return p.Host.Origins[i].Node() == p.Node.Name
	}
	// Another tool may have switched it since our last deploy.
	search := []string{"grep", "-rqF", `"node":` + strconv.Quote(p.Node.Name), "/nix/var/deploy-ssh-origins"}
	status, err := w.Session.Remote.Exec(ctx, remote.Command{Doing: "reading the host's deploy records", Args: search, Root: true, Stdout: io.Discard, Stderr: io.Discard})
	return err == nil && status == 0
}
