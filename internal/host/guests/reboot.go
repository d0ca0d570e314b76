package guests

import "slices"

// Reboot has the inventories around a reboot.
type Reboot struct {
	Before *Inventory
	// Now is the last list after the reboot; nil if the host has not answered.
	Now *Inventory
	// AwaitsSpecialisation says that the host runs only its base system so far, which may lack what a container needs.
	AwaitsSpecialisation bool
}

// RunsAny reports whether a container or guest runs.
func (inv *Inventory) RunsAny() bool {
	return inv != nil && slices.ContainsFunc(engines, func(e engine) bool { return len(inv.roster(e).running) > 0 })
}

// IsUnread reports whether containers should have come back, and the host has not said whether they did.
func (r Reboot) IsUnread() bool {
	hadPolicy := func(c container) bool { return c.startsAtBoot }
	return r.Before != nil && r.Now == nil && slices.ContainsFunc(r.Before.roster(docker).running, hadPolicy)
}

// Stopped returns those that ran before the reboot and don't run now. The lost ones should have started by themselves.
// Nothing that we can read promises that of the others, so any reboot may leave them down.
func (r Reboot) Stopped() (lost, others []Guest) {
	if r.Before == nil || r.Now == nil {
		return nil, nil
	}
	for _, e := range engines {
		if !r.Now.installed[e.service] {
			continue
		}
		before, now := r.Before.roster(e), r.Now.roster(e)
		for _, c := range before.running {
			c = r.Before.lastSeen(c, before, now)
			switch {
			case c.isThrowaway: // a job, or one of NixOS's oci-containers, whose unit is judged like any other
			case r.shouldStart(c, now) && !now.isBack(c.Guest):
				lost = append(lost, c.Guest)
			case !now.runs(c.Guest):
				others = append(others, c.Guest)
			}
		}
	}
	return lost, others
}

// shouldStart goes by the restart policy, which only Docker's files have. It applies only if the boot starts Docker.
func (r Reboot) shouldStart(c container, now roster) bool {
	_, isKept := now.find(c.Guest)
	isRemoved := !isKept && r.Now.wouldList(c.Guest, now)
	hasPolicy := c.startsAtBoot && !c.wasStoppedByClient && !isRemoved
	return hasPolicy && !r.Before.hadLoop(c) && r.Now.runs[docker.service] != "" && !r.AwaitsSpecialisation
}
