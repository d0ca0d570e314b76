package job

import (
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// NoRescueReboot says why a host that a switch has cut off must not reboot as its last resort; empty if it may. The built-in value
// of the reboot setting doesn't forbid that, but one that the user has written does.
func (j *Job) NoRescueReboot() string {
	switch {
	case j.Settings.Reboot != nil && *j.Settings.Reboot == nodemap.RebootNever:
		return "reboot is set to never"
	case len(j.Node.DuringReboot) > 0:
		return "its boot needs the node's duringReboot steps"
	}
	return ""
}

// NoRescueReboot adds the reason that only the host's answer shows.
func (p *Plan) NoRescueReboot() string {
	if p.OnDeployer() {
		return "the deploy runs on this machine"
	}
	return p.Job.NoRescueReboot()
}

// Refuge is the system to which the rollback timer returns a host; empty for none. It is never one whose switch this run has stopped.
func (p *Plan) Refuge(from host.Host) string {
	if !p.Lock.StopsSwitch {
		return verdict.Refuge(from, p.ToRun())
	}
	if good := verdict.StartingPoint(from, p.ToRun()); good != p.ToRun() {
		return good
	}
	return ""
}

// StuckTime is how long a switch must be idle on a host that is cut off before the host stops it. deploy-rs's confirmTimeout only
// limits the wait for a login, so it doesn't shorten this time.
func (j *Job) StuckTime() time.Duration {
	confirm := j.Settings.ConfirmTime()
	if confirm > 0 && j.Deploy.Confirm == nil && j.Node.HasTheirConfirm {
		return max(confirm, nodemap.DefaultConfirm)
	}
	return confirm
}
