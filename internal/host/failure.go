package host

import (
	"slices"
)

// Failure is what a failed deploy or rollback adds to the history. Without it, a failed check looks like --goal test, and so does
// a failed unit after a reboot. Anybody on the host can read it, so it quotes no program.
type Failure struct {
	// System is the base system that was deployed. NewSystem says that the host had another good one, and that this was no rollback.
	System    string `json:"-"`
	NewSystem bool   `json:"newSystem,omitempty"`
	// Verdict is empty if only the downgrades count: after a good --goal test, or if another tool has set the profile since.
	Verdict string `json:"verdict"`
	// Cause names a known cause of a failed boot entry.
	Cause string `json:"cause,omitempty"`
	// Units, Step and Snippet name what has failed.
	Units   []string `json:"units,omitempty"`
	Step    string   `json:"step,omitempty"`
	Snippet string   `json:"snippet,omitempty"`
	// Downgrades has, for each base system that the host may return to, the services whose data a newer version has opened.
	// The garbage collector may delete the failed system before anybody asks.
	Downgrades map[string][]string `json:"downgrades,omitempty"`
	// FailedDowngrades are those after which units have failed, in this deploy or in the failed ones right before it.
	FailedDowngrades []string `json:"failedDowngrades,omitempty"`
}

// followFailure updates [Host.Failure] with the next line of the history. Any activation, boot entry or rollback ends it, also
// one by an earlier release.
func (h *Host) followFailure(c Change) {
	switch {
	case c.Purpose == ForOutcome && c.Failed != nil && c.Generation != h.Generation:
		h.Failure = &Failure{System: c.System, Downgrades: c.Failed.Downgrades}
	case c.Purpose == ForOutcome && c.Failed != nil:
		h.Failure = c.Failed
		h.Failure.System = c.System
	case c.Purpose == ForOutcome, c.Purpose == ForRollback, c.Step != "" && c.Step != ChangeKeeps:
		h.Failure = nil
	}
}

// FailedLog is the file on the host with the output of the last activation or boot entry, if that has failed.
func (h Host) FailedLog() string {
	for _, run := range slices.Backward(h.Runs) {
		isOfLastDeploy := run.ID == h.Runs[len(h.Runs)-1].ID
		if isOfLastDeploy && run.State == "ended" && run.ExitStatus != "0" && (run.ExitStatus != "4" || h.UnmadeEntry == "") {
			return "/run/deploy-ssh/" + run.ID + "/" + run.Name + ".log"
		}
	}
	return ""
}
