package guests

import "slices"

// Reboot has the inventories before and after a reboot. Now is nil if the host has not answered.
type Reboot struct{ Before, Now *Inventory }

// RunsAny reports whether a container or guest runs.
func (inv *Inventory) RunsAny() bool {
	return inv != nil && slices.ContainsFunc(engines, func(e engine) bool { return len(inv.roster(e).running) > 0 })
}

// Stopped returns those that ran before the reboot and don't run now. The lost ones should have started by themselves.
// Nothing that we can read promises that of the others, so any reboot may leave them down.
func (r Reboot) Stopped() (lost, others []Guest) {
	if r.Before == nil {
		return nil, nil
	}
	for _, e := range engines {
		before := r.Before.roster(e)
		var now roster
		if r.Now != nil {
			now = r.Now.roster(e)
		}
		for _, c := range before.running {
			c = r.Before.lastSeen(c, before, now)
			switch {
			case now.runs(c.Guest) || r.isRetired(e, c, now):
			case r.shouldStart(c):
				lost = append(lost, c.Guest)
			default:
				others = append(others, c.Guest)
			}
		}
	}
	return lost, others
}

// isRetired reports whether a container was meant to end, as a job is, or whether the new system lacks its engine.
// One of NixOS's oci-containers also has --rm, and its unit is judged like any other.
func (r Reboot) isRetired(e engine, c container, now roster) bool {
	if c.isThrowaway || r.Now == nil {
		return c.isThrowaway
	}
	_, isKept := now.find(c.Guest)
	isRemoved := !isKept && r.Now.wouldList(c.Guest, now)
	return isRemoved || !r.Now.installed[e.service]
}

// shouldStart goes by Docker's restart policy, which applies only if the boot starts Docker. Only Docker's files have a policy.
func (r Reboot) shouldStart(c container) bool {
	startsDocker := r.Now == nil || r.Now.runs[docker.service] != ""
	return c.startsAtBoot && !c.wasStoppedByClient && startsDocker
}
