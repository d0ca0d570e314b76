package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// comin and nixos-rebuild --profile-name keep their systems in profiles of their own, so the profile "system" may not have changed
// since the installation. A rollback returns to such a system if a deploy has replaced it, and never goes past it.

// withOtherProfiles returns a host's changes and present state, with [host.Snapshot.OtherProfile] filled in.
func withOtherProfiles(h host.Host) ([]host.Change, host.Snapshot) {
	changes := slices.Clone(h.Changes)
	for i := range changes {
		changes[i].Before.OtherProfile = otherProfileOf(h, changes[i].Before)
	}
	now := SystemSnapshot(h)
	now.OtherProfile = otherProfileOf(h, now)
	return changes, now
}

// otherProfileOf names the other profile that has a snapshot's running system. A system in no profile, such as one from comin's
// testing branch, belongs to a profile that has changed since the snapshot's generation was made.
func otherProfileOf(h host.Host, s host.Snapshot) (name string) {
	own := slices.IndexFunc(h.Generations, func(g host.Generation) bool { return g.Number == s.Generation })
	for _, other := range h.OtherProfiles {
		if other.System == s.Running {
			return other.Label
		}
		if own >= 0 && other.Time.After(h.Generations[own].Time) {
			name = other.Label
		}
	}
	return name
}

// otherProfileAfter names another profile whose system was in service more recently than this one; empty if there is none.
func (r *replay) otherProfileAfter(system string) string {
	for _, s := range slices.Backward(r.served) {
		if s.system == system {
			break
		}
		if s.otherProfile != "" {
			return s.otherProfile
		}
	}
	return ""
}
