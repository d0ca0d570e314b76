package host

import (
	"fmt"
	"regexp"
	"strings"
)

// Guard is the unit that undoes a deploy's unsettled changes if they cut the host off.
type Guard struct {
	// ID names its folder and its unit.
	ID string
	// OfSystem says that it guards a switch or our restarts, which silence is enough to undo. Otherwise it guards steps and profiles.
	OfSystem bool
	// Acts says that it has begun to undo. Until then it waits for a test login.
	Acts bool
}

// guardLine is "ID KIND STATE". The id goes back into scripts, as part of a path.
var guardLine = regexp.MustCompile(`^([A-Za-z0-9][A-Za-z0-9-]{0,63}) (system|actions) (waiting|acting)$`)

func parseGuard(h *Host, line string) error {
	part := guardLine.FindStringSubmatch(line)
	if part == nil {
		return fmt.Errorf("expected a guard's id, kind and state, got %.80q", line)
	}
	h.Guards = append(h.Guards, Guard{ID: part[1], OfSystem: part[2] == "system", Acts: part[3] == "acting"})
	return nil
}

// guardSuffix ends the name under which a deploy's guard takes the host's lock; see deploy/hold.sh.
const guardSuffix = "-guard"

// IsGuard reports whether a guard has the lock, because it is undoing its deploy.
func (h Hold) IsGuard() bool { return strings.HasSuffix(h.Run, guardSuffix) }
