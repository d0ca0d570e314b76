package activate

import (
	"cmp"
	"embed"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate/trial"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/collect"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/switching"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed *.sh
var scriptFiles embed.FS

// Scripts has this package's scripts. README.md says which of them are programs.
var Scripts = shell.NewLibrary("activate", scriptFiles, switching.Scripts, collect.Scripts, trial.Scripts)

// backPatience is how long the way back is followed beyond the wait for a confirmation.
const backPatience = 10 * time.Minute

// back is the name of the run that goes back to the old system when no fresh login confirms
// the new one.
const back = "back"

// startScript starts a run, follows it to its end and reports the host. again says that an
// earlier session was lost before the run was seen to begin.
func startScript(r Run, again bool) string {
	vars := sessionInputs(r, string(r.Action), 0)
	maps.Copy(vars, shell.Vars{
		"again": again, "boot_id": r.BootID, "limit": wholeSeconds(r.Limit), "accepts": r.Accepts,
		"needs_root": r.Action != DryActivate && !r.LeavesRoots,
		"run_script": runProgram(r), "end_script": switching.EndProgram(), "clean_shell": remote.CleanShell,
	})
	if r.Entry {
		next := r
		next.Action, next.Running, next.Toplevel = Boot, r.Toplevel, r.base()
		vars["early_unit"] = next.unit()
		vars["early_script"] = runProgram(next)
	}
	if r.goesBack() {
		maps.Copy(vars, r.guard().StartInputs())
	}
	if r.goesBack() && r.Keeps != nil && !again {
		vars["keep_script"] = upgradeOf(r, *r.Keeps).KeepProgram()
	}
	if len(r.Copies) > 0 {
		vars["copies"] = strings.Join(r.Copies, " ")
	}
	if r.Settles != "" {
		vars["settles"] = Run{ID: r.Settles}.dir()
	}
	return Scripts.Program("start.sh", vars).String()
}

// runProgram is what the unit of a run executes.
func runProgram(r Run) shell.Program {
	file := map[Action]string{Test: "activate.sh", Boot: "bootentry.sh", DryActivate: "dryrun.sh"}[r.Action]
	vars := runInputs(r, string(r.Action))
	if len(r.Watched) > 0 {
		vars["watched"] = r.Watched.String()
	}
	if r.goesBack() {
		vars["refuge"] = r.Old
		vars["login_user"] = r.User
	}
	return Scripts.Program(file, vars)
}

// followScript follows a run that is on the host, from a byte of its log on.
func followScript(r Run, offset int64) string {
	return Scripts.Program("follow.sh", sessionInputs(r, string(r.Action), offset)).String()
}

// backScript follows the way back.
func backScript(r Run, offset int64) string {
	return Scripts.Program("follow.sh", sessionInputs(r.wayBack(), back, offset)).String()
}

func acceptScript(r Run) string {
	return Scripts.Program("accept.sh", shell.Vars{"id": r.ID}).Call("accept").String()
}

func dismissScript(r Run) string {
	return Scripts.Program("dismiss.sh", shell.Vars{"dir": r.dir()}).String()
}

func rejectScript(r Run, failedBefore []string) string {
	return Scripts.Program("reject.sh", noteInputs(r, failedBefore)).String()
}

func noteInputs(r Run, failedBefore []string) shell.Vars {
	return shell.Vars{"toplevel": r.Toplevel, "old": r.Old, "failed": strings.Join(failedBefore, "\n"), "change": r.Change}
}

func previewScript(toplevel string) string {
	return Scripts.Program("preview.sh", shell.Vars{"toplevel": toplevel, "limit": wholeSeconds(previewLimit)}).String()
}

// wayBack is the run that takes the host back to the old system. Its Old is the new one.
func (r Run) wayBack() Run {
	r.Toplevel, r.Old = r.Old, r.Toplevel
	return r
}

// runInputs describe one of a deploy's runs. Each program takes those that it declares.
func runInputs(r Run, name string) shell.Vars {
	return shell.Vars{
		"id": r.ID, "dir": r.dir(), "name": name, "log": r.dir() + "/" + name + ".log", "toplevel": r.Toplevel, "running": r.Running,
		"attempts": r.Attempts, "interval": seconds(r.Interval), "no_check": r.NoCheck, "install": r.InstallBootloader && r.Action == Boot,
		"state_version": host.StateVersion, "stamp": r.Stamp, "rollback": r.Rollback, "change": r.Change,
		// For an activation:
		"test_unit": r.unit(), "fresh": r.FreshBaseline, "retracts": r.Retracts,
		"failing_before": strings.Join(r.Failing, " "), "inherited": strings.Join(r.Inherited, "\n"),
		"blameless": strings.Join(r.Blameless, "\n"),
		// For a boot entry:
		"generation": r.Generation, "new_generation": r.NewGeneration, "installer_of": r.InstallerOf, "stays_at": r.Present,
		"surplus": strings.Trim(fmt.Sprint(r.Surplus), "[]"), "delete_first": strings.Join(r.DeleteFirst, " "), "can_restore": r.CanRestore,
	}
}

// sessionInputs are for a session that follows one of a deploy's runs.
func sessionInputs(r Run, name string, offset int64) shell.Vars {
	unit := r.unit()
	if name == back {
		unit = r.guard().Unit()
	}
	patience := time.Duration(r.Attempts) * r.Interval
	if r.goesBack() {
		patience = min(patience, r.Confirm/2) // the fresh login must still come in time
	}
	vars := runInputs(r, name)
	maps.Copy(vars, shell.Vars{
		"unit": unit, "action": r.Action, "to_boot": r.base(), "offset": offset, "deadline": wholeSeconds(r.Deadline),
		"settle": r.Settle.Milliseconds(), "patience": wholeSeconds(patience), "attached": r.Attach,
		"hurry": r.Confirm == 0 && !r.Attach, "cleans_up": r.Action == Boot && !r.LeavesRoots,
	})
	return vars
}

func (r Run) base() string { return cmp.Or(r.Base, r.Toplevel) }

func (r Run) dir() string { return "/run/deploy-ssh/" + r.ID }

// Log is the file on the host with the output of the run.
func (r Run) Log() string { return r.dir() + "/" + string(r.Action) + ".log" }

// seconds is a duration as sleep(1) of coreutils takes it.
func seconds(d time.Duration) string { return fmt.Sprintf("%g", d.Seconds()) }

// wholeSeconds rounds up, since 0 means no limit.
func wholeSeconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }
