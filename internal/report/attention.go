package report

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file says what a host needs, for programs. A host's condition names only its worst finding.

// NeedsReboot reports whether a system or a kernel waits for the host's next boot.
func (s Status) NeedsReboot() bool { return s.found(AwaitsReboot) || len(s.RebootPending) > 0 }

// Behind reports whether the host differs from the flake by more than a reboot.
func (s Status) Behind() bool {
	return s.found(Outdated) || s.found(Drifted) || (len(s.Drift) > 0 && !s.found(AwaitsReboot))
}

func (s Status) found(c Condition) bool {
	return slices.ContainsFunc(s.Findings, func(f Finding) bool { return f.Condition == c })
}

// DetailedStatus is a status that has the exit code of --detailed-exitcode.
type DetailedStatus struct{ Status }

func (s DetailedStatus) outcome() (string, verdict.Verdict, int) {
	node, v, code := s.Status.outcome()
	switch {
	case code == verdict.ExitFailed, code == verdict.ExitBroken:
	case s.Condition == Restarting: // a crash loop may be read between two crashes
		code = verdict.ExitBroken
	case s.Behind():
		code = verdict.ExitDrift
	case s.NeedsReboot():
		code = verdict.ExitReboot
	}
	return node, v, code
}
