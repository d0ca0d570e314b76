// Package guard has the programs of the one unit that acts on a host without the deployer, and the scripts with which a
// deployer talks to it. README.md explains when the guard acts. Package activate sends these scripts to a host.
package guard

import (
	"embed"
	"maps"
	"math"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/switching"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed *.sh
var scriptFiles embed.FS

// Scripts has this package's scripts.
var Scripts = shell.NewLibrary("guard", scriptFiles, switching.Scripts)

// Guard describes the guard of a switch or of restarts.
type Guard struct {
	// ID names its folder and its unit. The guard of a switch shares it with the activation.
	ID string
	// Old is the system that it returns to, and New the one that it leaves.
	Old, New string
	// User is the login user.
	User string
	// Restore is a script that restores the old secrets; empty for none.
	Restore string
	// NoReboot is why the host must not reboot if its rollback leaves it cut off; empty if it may.
	NoReboot string
	// Confirm is how long it waits for a test login.
	Confirm time.Duration
	// Stuck is how long a switch must be idle on a host that is cut off before the guard stops it. It is at least Confirm.
	Stuck time.Duration
}

// StuckAfter is the time that applies in place of Stuck.
func (g Guard) StuckAfter() time.Duration { return max(g.Stuck, g.Confirm) }

// Unit is the guard's systemd unit.
func (g Guard) Unit() string { return "deploy-ssh-" + g.ID + "-back.service" }

func folderOf(id string) string { return "/run/deploy-ssh/" + id }

func wholeSeconds(d time.Duration) int64 { return int64(math.Ceil(d.Seconds())) }

// inputs are those of guard.sh. No pre-switch check may veto its rollback, and that waits ten minutes for a lock.
func (g Guard) inputs() shell.Vars {
	dir := folderOf(g.ID)
	return shell.Vars{
		"id": g.ID, "dir": dir, "name": "back", "log": dir + "/back.log", "test_unit": "deploy-ssh-" + g.ID + "-test.service",
		"toplevel": g.Old, "undone": g.New, "restore": g.Restore, "no_reboot": g.NoReboot,
		"attempts": 600, "interval": 1, "no_check": true, "install": false,
		"confirm": wholeSeconds(g.Confirm), "stuck_after": wholeSeconds(g.StuckAfter()),
		"reading_interval": min(max(wholeSeconds(g.Confirm)/10, 1), 5),
	}
}

func (g Guard) program() shell.Program { return Scripts.Program("guard.sh", g.inputs()) }

// StartInputs are for a script that starts the guard.
func (g Guard) StartInputs() shell.Vars { return g.inputsToStart(g.program()) }

func (g Guard) inputsToStart(program shell.Program) shell.Vars {
	return shell.Vars{"back_unit": g.Unit(), "back_script": program, "old": g.Old, "old_shell": remote.CleanShellOf(g.Old)}
}

// RestartsScript puts restarts under the guard, and starts that unless it runs.
func (g Guard) RestartsScript() string {
	vars := g.StartInputs()
	maps.Copy(vars, shell.Vars{"dir": folderOf(g.ID), "toplevel": g.New, "end_script": switching.EndProgram()})
	return Scripts.Program("restarts.sh", vars).String()
}

// RolledBackScript waits without root until the guard has ended, and fails unless the host then runs its old system.
func (g Guard) RolledBackScript(limit time.Duration) string {
	return Scripts.Program("rolledback.sh", shell.Vars{"unit": g.Unit(), "old": g.Old, "limit": wholeSeconds(limit)}).String()
}

// ConfirmScript runs over a test login, and settles the guard with this id. The deploy lock has locked the host.
func ConfirmScript(id, bootID, lock string) string {
	return Scripts.Program("confirm.sh", shell.Vars{"id": id, "boot_id": bootID, "lock": lock}).String()
}

// OrderScript gives some guards an order, and prints the state of each after that. activate/guard.go lists both.
func OrderScript(order string, ids ...string) string {
	return Scripts.Program("order.sh", shell.Vars{"order": order, "ids": strings.Join(ids, " "), "toplevel": ""}).String()
}

// ReachedScript tells a guard whether the login that it has asked for has worked.
func ReachedScript(id string, worked bool) string {
	return Scripts.Program("reached.sh", shell.Vars{"dir": folderOf(id), "worked": worked}).String()
}

// ForgetScript removes the folder of a deploy that its guard has rolled back.
func ForgetScript(id string) string {
	return Scripts.Program("forget.sh", shell.Vars{"id": id}).String()
}

// ForgetUndosScript removes the record of what a guard has undone.
func ForgetUndosScript(id string) string {
	return Scripts.Program("forgetundos.sh", shell.Vars{"id": id}).String()
}
