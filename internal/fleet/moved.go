package fleet

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// movedSincePlan says how the host has changed since the applied plan was made; empty if it
// hasn't, or if no plan is applied.
func (d *deployment) movedSincePlan(probed outcome) string {
	if d.fleet.Planned == nil {
		return ""
	}
	planned, ok := d.fleet.Planned[d.node.Name]
	switch {
	case !ok:
		return "the node is not in the plan"
	case planned.Now == nil:
		return "the plan has not seen this host: " + strings.TrimSuffix(string(planned.Verdict)+": "+planned.Reason, ": ")
	case secretsMoved(planned.Secrets, d.plannedSecrets()) != "":
		return secretsMoved(planned.Secrets, d.plannedSecrets())
	// A host that is as wanted by now stays as it is, whoever changed it. So a plan that was applied
	// in part can be applied again. It must be the same machine.
	case (probed.end != nil && probed.end.Verdict == verdict.Unchanged || probed.end == nil && d.upToDate() != "") && planned.Now.MachineID == d.host.MachineID:
		return ""
	}
	return verdict.Moved(host.Host{State: planned.Now.State, Identity: planned.Now.Identity}, d.host)
}

// plannedMachine is the machine id that the applied plan has for the node; empty if there is none.
func (a *access) plannedMachine() string {
	if then := a.fleet.Planned[a.node.Name].Now; then != nil {
		return then.MachineID
	}
	return ""
}

// notPlanned says so if the host shows another machine id than in the applied plan. It needs only what the login user can
// read, so it can decide before the host gets a password.
func (a *access) notPlanned(h host.Host) string {
	then := a.plannedMachine()
	if then == "" || h.MachineID == "" {
		return ""
	}
	return verdict.Moved(host.Host{Identity: host.Identity{MachineID: then}}, host.Host{Identity: host.Identity{MachineID: h.MachineID}})
}

// secretsMoved says which secrets of the host differ in another way than in the plan. Those that are as wanted by now stay.
func secretsMoved(then, now []report.PlannedSecret) string {
	was := map[string]host.SecretState{}
	for _, s := range then {
		was[s.Name] = s.State
	}
	var moved []string
	for _, s := range now {
		state := cmp.Or(was[s.Name], host.SecretSame)
		// A failed apply of this plan leaves such a secret, and the plan has shown the restarts that it needs.
		retried := s.State == host.SecretUnproven && (state == host.SecretMissing || state == host.SecretChanged)
		if state != s.State && !retried {
			moved = append(moved, fmt.Sprintf("the secret %s is %s (in the plan: %s)", s.Name, s.State, state))
		}
	}
	return strings.Join(moved, "; ")
}
