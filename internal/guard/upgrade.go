package guard

import (
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Upgrade is the activation of a major upgrade, which the guard may keep for a deployer that has left.
type Upgrade struct {
	// ID is that of the activation and its guard.
	ID string
	// Old is the system that ran before it, and New the one that it activates.
	Old, New string
	// User is the login user.
	User string
	// Settle is how long the services must stay up.
	Settle time.Duration
	// IsFresh says that the deploy before it had ended well, and IsRollback that it belongs to a rollback.
	IsFresh, IsRollback bool
	// EntryScript makes the boot entry.
	EntryScript string
}

// KeepProgram decides whether the upgrade stays, and then makes its boot entry.
func (u Upgrade) KeepProgram() shell.Program {
	dir := folderOf(u.ID)
	return Scripts.Program("keep.sh", shell.Vars{
		"dir": dir, "log": dir + "/test.log", "toplevel": u.New, "running": u.Old, "fresh": u.IsFresh, "rollback": u.IsRollback,
		"login_user": u.User, "login_units": strings.Join(host.LoginUnitPatterns, " "),
		"settle": u.Settle.Milliseconds(), "entry_script": u.EntryScript,
	})
}

// LeaveScript tells the guard that the deployer leaves, so that it runs that program.
func (u Upgrade) LeaveScript() string {
	return Scripts.Program("leave.sh", shell.Vars{"dir": folderOf(u.ID), "keep_script": u.KeepProgram()}).String()
}
