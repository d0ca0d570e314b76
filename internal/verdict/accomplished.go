package verdict

import (
	"cmp"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Aim is what a deploy should achieve on a host.
type Aim struct {
	// System is the wanted toplevel.
	System string
	// Variant, if not empty, is the toplevel that should run in its place: that of a specialisation.
	Variant string
	// Runs and Boots say whether the host should run it, and boot it.
	Runs, Boots bool
}

// Accomplished judges a deploy without a failed phase by the host's last known state, nil if there
// is none. It doesn't rely on the phases, so a phase that was left out can't end in [Switched].
func Accomplished(aim Aim, last *host.Host) Decision {
	if !aim.Runs && !aim.Boots {
		return Decision{Verdict: Staged}
	}
	if last == nil {
		return Unknown.Because("no phase failed, but deploy-ssh has not read what the host runs and boots")
	}
	if aim.Runs && last.Running == aim.System && cmp.Or(aim.Variant, aim.System) != aim.System {
		return Superseded.Because("no phase failed, but the host last ran the base system, as after a reboot, and not the specialisation")
	}
	if aim.Runs && last.Running != cmp.Or(aim.Variant, aim.System) {
		return Superseded.Because(fmt.Sprintf("no phase failed, but the host last ran %s", show(last.Running)))
	}
	if boots, _ := last.Boots(aim.System); aim.Boots && !boots {
		leads := last.BootEntry
		if last.Profile != aim.System {
			leads = last.Profile
		}
		return Unfinalized.Because(fmt.Sprintf("no phase failed, but the host was last set to boot %s", show(leads)))
	}
	if aim.Runs && aim.Boots {
		return Decision{Verdict: Switched}
	}
	return Decision{Verdict: Staged}
}
