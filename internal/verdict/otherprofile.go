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
		changes[i].Before.OtherProfile = h.OtherProfiles[changes[i].Before.Running]
	}
	now := SystemSnapshot(h)
	now.OtherProfile = h.OtherProfiles[now.Running]
	return changes, now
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

func (h History) isInOtherProfile(system string) bool {
	return slices.Contains(h.Good, Destination{System: system, Rule: InOtherProfile})
}
