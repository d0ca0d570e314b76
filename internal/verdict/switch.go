package verdict

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Switch is what we know about one supervised run of switch-to-configuration.
type Switch struct {
	// NotScheduled is why the run could not be started; empty when it was.
	NotScheduled string
	// Collected says that it was not, because the host lacks the system.
	Collected bool
	// CopyOutdated says that it was not, because a service has run since its data was copied.
	CopyOutdated bool
	// Unit is the transient unit's name.
	Unit string
	// Ended says that we have read the run's result. Without it we know nothing about the end,
	// whatever happened to the connection.
	Ended bool
	// Unloaded says that systemd refused `systemctl daemon-reload`, and so has not loaded the new
	// system's units. The last Perl version of the switch ignores that.
	Unloaded bool
	// Superseded says that the run did not start, because the host ran another system than when
	// the deploy decided on it.
	Superseded bool
	// Gone says that the run's unit is over and left no result. That happens when all its
	// processes are killed at once.
	Gone bool
	// StillRunning says that the run was alive after its deadline.
	StillRunning bool
	// ServiceResult, ExitCode and ExitStatus are systemd's words, as in
	// systemd.exec(5) "Environment Variables Set or Propagated by the Service Manager".
	ServiceResult, ExitCode, ExitStatus string
	// LockHeld says that the last try failed because somebody held the lock: Holder.
	LockHeld bool
	Holder   string
	// Jobs are the jobs that systemd still worked on at the run's time limit, each as "start of UNIT".
	Jobs []string
	// Journal is the last message of switch-to-configuration in the host's journal, if there is no
	// result.
	Journal message.Quote
	// Reached is the system that ran at the end of the run; empty when unknown.
	Reached string
	// Since is what somebody else changed between the end of the run and the probe after it, as
	// "running TOPLEVEL" or "profile TOPLEVEL".
	Since []string
	// Tries counts how often the switch was started.
	Tries int
	// Messages are what the switch itself said about its failure.
	Messages Messages
	// Changes are what the switch said that it did.
	Changes Changes
	// LastLines are the last few lines of the log that don't only report progress.
	LastLines []message.Quote
}

// Changes are the units and secrets that a switch names in its log, by what it did to them. A unit that it stopped and
// started again is in both lists. Only sops-nix names secrets there.
type Changes struct {
	Stopped, Started, Restarted, Reloaded, NotRestarted []string
	Secrets, RemovedSecrets                             []string
	// Users has the units of each user's service manager.
	Users map[string]units.Actions
}

// Messages are the lines of a switch's log that carry meaning.
// The texts are those of switch-to-configuration in nixpkgs.
type Messages struct {
	// FailedUnits are from "warning: the following units failed: a, b".
	FailedUnits []string
	// ActivateFailed says that `activate` failed. The exit code can hide it: a failed unit turns
	// the 2 into a 4, even if it had failed before.
	ActivateFailed bool
	// Snippets are the activation snippets that failed. BeforeFailure has the lines that may explain the first of these
	// failures, or that of a pre-switch check.
	Snippets      []string
	BeforeFailure []message.Quote
	// Undecrypted are the secrets on which agenix failed, if its snippet is the first of them.
	Undecrypted []string
	// Sops is set if the first of them has failed because sops-nix can't decrypt.
	Sops Undecrypted
	// LoaderFailed says that the boot loader's installer failed.
	LoaderFailed bool
	// RefusedJobs are the lines "Failed to start|restart|reload|stop UNIT".
	RefusedJobs []string
	// UserActivation are the users of "warning: user activation for NAME failed". NoManager are
	// those whose own systemd does not run, so that there was nothing to activate.
	UserActivation, NoManager []string
	// RemovedUsers are those whose account is gone, although logind still lists them.
	RemovedUsers []string
	// UserErrors has the lines that may explain those failures, by user.
	UserErrors map[string][]message.Quote
	// Check is the pre-switch check that failed, as the log names it.
	Check string
	// Inhibited says that the switch refused because critical components differ.
	Inhibited bool
	// LastError is the last line that reads as an error, for the reason.
	LastError message.Quote
}

// code is the exit code as a number. It returns 0 and false if a signal ended the run.
func (s Switch) code() (int, bool) {
	n, err := strconv.Atoi(s.ExitStatus)
	if s.ExitCode != "exited" || err != nil {
		return 0, false
	}
	return n, true
}

// ending says in words how the run ended.
func (s Switch) ending() message.Text {
	n, exited := s.code()
	text := "switch-to-configuration ended with exit code " + s.ExitStatus
	if !exited {
		text = fmt.Sprintf("switch-to-configuration was killed by signal %s", s.ExitStatus)
	}
	if exited && n == 0 {
		return message.Of(text)
	}
	return message.Of(message.Quoting(text, s.Messages.LastError))
}

// snippets are the first lines of a reason, if activation snippets have failed.
func (s Switch) snippets() message.Text {
	m := s.Messages
	if len(m.Snippets) == 0 {
		return nil
	}
	if len(m.Undecrypted) > 0 {
		return message.Of(named("agenix can't decrypt ", m.Undecrypted), quoted(m.BeforeFailure), "\n"+AgenixRemedy+named("\nfailed snippets: ", m.Snippets)+"\n")
	}
	if m.Sops.Cause != "" {
		return message.Of(m.Sops.Cause, quoted(m.Sops.Lines), "\n"+m.Sops.Remedy+named("\nfailed snippets: ", m.Snippets)+"\n")
	}
	return message.Of("activation snippet '"+m.Snippets[0]+"' failed", quoted(m.BeforeFailure), named("\nother failed snippets: ", m.Snippets[1:])+"\n")
}

func (m Messages) failedCheck() message.Text {
	return message.Of("pre-switch check failed: "+m.Check, quoted(m.BeforeFailure))
}

// loader is the first lines of a reason, if the boot loader's installer has failed with a message. It picks the cause from the last lines.
func (s Switch) loader() message.Text {
	last := len(s.LastLines) - 1
	for i, line := range s.LastLines {
		if !namesNoCause.MatchString(string(line)) {
			last = i
		}
	}
	if !s.Messages.LoaderFailed || last < 0 || s.LastLines[last] == "" {
		return nil
	}
	others := slices.Concat(s.LastLines[:last], s.LastLines[last+1:])
	return message.Of(message.Quoting("the boot loader failed", s.LastLines[last]), quoted(others), "\n")
}

// namesNoCause matches the lines of an installer that only say what it does, or which of its programs has failed.
var namesNoCause = regexp.MustCompile(`CalledProcessError|^updating systemd-boot|warning:|installation of GRUB .* failed`)

// quoted has the lines of a log, each on a new line.
func quoted[Q ~string](lines []Q) message.Text { return message.Of(message.Lines(lines...)) }

func lockReason(s Switch) string {
	reason := "switch-to-configuration's lock was held"
	if s.Holder != "" {
		reason += " by " + s.Holder
	}
	if s.Tries == 1 {
		return reason
	}
	return fmt.Sprintf("%s (tried %d times)", reason, s.Tries)
}

func journal(s Switch) message.Text {
	if s.Journal == "" {
		return nil
	}
	return message.Of("; ", message.Quoting("its last journal entry", s.Journal))
}

// outdatedCopy begins the reason of a deploy that must not start a service on the copy that it has made.
const outdatedCopy = "the copied data may be out of date: "
