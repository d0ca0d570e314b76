package verdict

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Moved says how a host has changed since a plan was made for it; empty when nothing has
// changed that the plan rests on.
func Moved(then, now host.Host) string {
	var moved []string
	compare := func(what, was, is string) {
		if was != is {
			const none = "nothing that can be read"
			moved = append(moved, fmt.Sprintf("%s %s (in the plan: %s)", what, cmp.Or(is, none), cmp.Or(was, none)))
		}
	}
	compare("its machine id is", then.MachineID, now.MachineID)
	compare("it runs", then.Running, now.Running)
	compare("its system profile points to", then.Profile, now.Profile)
	if then.Profile == now.Profile {
		compare("its generation is", fmt.Sprint(then.Generation), fmt.Sprint(now.Generation))
	}
	compare("it boots", then.BootEntry, now.BootEntry)
	for _, p := range now.Profiles {
		if was := then.ProfileNamed(p.Name); was.Package != p.Package {
			compare("its profile "+p.Name+" leads to", was.Package, p.Package)
		} else {
			compare("its profile "+p.Name+" runs", was.Running, p.Running)
		}
	}
	if then.BootID != now.BootID {
		moved = append(moved, "it was rebooted")
	}
	return strings.Join(moved, "; ")
}
