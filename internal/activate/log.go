package activate

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// logScanner finds the lines of a switch's log that explain its result. It keeps only those, so a
// log may have any size and contain any bytes.
//
// The texts are those of switch-to-configuration in nixpkgs, of its Rust and its Perl generation,
// and of the pre-switch checks and inhibitors.
type logScanner struct {
	messages verdict.Messages
	last     []string // see [verdict.Switch.LastLines]
	changes  verdict.Changes
	recent   []string // the lines since the last one that reported progress
	line     []byte
	skip     bool // the rest of an overlong line

	secret    string // the one that agenix is decrypting
	ageErrors []string

	user       string // whose units the switch is working on
	inhibitors bool   // the next lines name components that differ
	refused    bool   // after an "Error:" line
	traceback  bool   // the next lines are the frames of a Python traceback
}

// maxLogLine is how many bytes of one line of the log are kept.
const maxLogLine = 16 << 10

// maxNamed bounds each list of names, so that a hostile log can't fill the memory.
const maxNamed = 1000

func (s *logScanner) Write(p []byte) {
	for len(p) > 0 {
		i := bytes.IndexByte(p, '\n')
		piece := p
		if i >= 0 {
			piece = p[:i]
		}
		if room := maxLogLine - len(s.line); !s.skip {
			s.line = append(s.line, piece[:min(room, len(piece))]...)
			s.skip = len(piece) > room
		}
		if i < 0 {
			return
		}
		s.flush()
		p = p[i+1:]
	}
}

// flush takes a last line that lacks its newline.
func (s *logScanner) flush() {
	if len(s.line) > 0 {
		line := strings.TrimRight(strings.ToValidUTF8(string(s.line), "�"), "\r")
		s.take(line)
		s.takeChanges(line)
		s.takeAgenix(line)
		if !s.takeTraceback(line) {
			s.remember(strings.TrimSpace(line))
		}
	}
	s.line, s.skip = s.line[:0], false
}

// A reason quotes at most maxQuotes lines of at most maxQuote bytes.
const maxQuotes, maxQuote = 3, 500

const loaderFailed = "Failed to install bootloader"

// remember keeps a line that may explain a failure which the log reports later.
func (s *logScanner) remember(line string) {
	switch {
	case line == "" || len(line) > maxQuote || strings.HasPrefix(line, loaderFailed):
	case strings.HasPrefix(line, "[agenix] ") && strings.HasSuffix(line, "..."): // its progress also follows an error
		s.recent = slices.DeleteFunc(s.recent, decrypting.MatchString)
	case strings.HasPrefix(line, "decrypting '"): // agenix goes on with the next secret, and fails at the end
		if !slices.ContainsFunc(s.recent, isError) {
			s.recent = []string{line}
		}
	case strings.HasSuffix(line, "...") || hasAnyPrefix(line, "deploy-ssh: ", "Not checking switch inhibitors", "Checking switch inhibitors"):
		s.recent = nil
	default:
		s.last = append(s.last[max(0, len(s.last)-maxQuotes+1):], line)
		if len(s.recent) == maxRecent { // the first lines and the last ones matter most
			s.recent = slices.Delete(s.recent, maxRecent/2, maxRecent/2+1)
		}
		s.recent = append(s.recent, line)
	}
}

const maxRecent = 40

// takeTraceback reports whether a line belongs to a Python traceback, such as that of systemd-boot's installer. It keeps only
// the exception at the end, together with the lines before the traceback, which often have the cause.
func (s *logScanner) takeTraceback(line string) bool {
	switch {
	case strings.HasPrefix(line, "Traceback (most recent call last):"):
		s.traceback = true
		return true
	case hasAnyPrefix(line, "During handling of the above exception", "The above exception was the direct cause"):
		return true
	case !s.traceback:
		return false
	case strings.HasPrefix(line, " "):
		return true
	}
	s.traceback = false
	before := slices.Clone(s.last[max(0, len(s.last)-maxQuotes):])
	s.remember(line)
	if len(line) <= maxQuote {
		s.last = append(before, line)
	}
	return true
}

var (
	// alarming matches a line that announces a problem.
	alarming = regexp.MustCompile(`(?i)\b(error|warning|fatal|failed)\b`)
	// routine matches what NixOS, sops-nix and the programs of agenix print whether or not it helps.
	routine = regexp.MustCompile(`^(stopping|NOT restarting) the following |ing the following user units: |^(age: report unexpected|\[ Did rage not|\[ Tell us: |sops-install-secrets: Imported )`)
)

func isError(line string) bool { return strings.Contains(strings.ToLower(line), "error") }

// explaining picks the lines that best explain the failure which follows them. The last one alone often doesn't: a
// script continues after its first error, and a check can end with a question.
func explaining(lines []string) []string {
	lines = slices.DeleteFunc(slices.Clone(lines), routine.MatchString)
	if len(lines) == 0 {
		return nil
	}
	const most = maxQuotes + 1
	if len(lines) <= most {
		return lines
	}
	first := slices.IndexFunc(lines, alarming.MatchString)
	if first < 0 || first >= len(lines)-most {
		return lines[len(lines)-most:]
	}
	// An error matters more than an earlier warning, which may be about something else.
	rest := lines[first+1 : len(lines)-1]
	next := max(0, slices.IndexFunc(rest, isError))
	return slices.Concat(lines[first:first+1], rest[next:min(next+most-2, len(rest))], lines[len(lines)-1:])
}

// takeChanges notes what the switch, or sops-nix, says that it does.
func (s *logScanner) takeChanges(line string) {
	what, names, _ := strings.Cut(line, ": ")
	if user, ok := strings.CutPrefix(line, "reloading user units for "); ok && len(user) <= maxName {
		s.user = strings.TrimSuffix(user, "...")
	}
	if m := movedSocket.FindStringSubmatch(line); m != nil {
		what, names = "restarting the following units", strings.ReplaceAll(m[1], " and ", ", ")
	}
	if m := rerunService.FindStringSubmatch(line); m != nil {
		what, names = "starting the following units", m[1]
	}
	if verb, ok := strings.CutSuffix(what, " the following user units"); ok {
		s.takeUserChanges(strings.TrimSuffix(verb, " (post-activation)"), names)
	}
	var list *[]string
	switch c := &s.changes; what {
	case "stopping the following units":
		list = &c.Stopped
	case "starting the following units", "the following new units were started":
		list = &c.Started
	case "restarting the following units":
		list = &c.Restarted
	case "reloading the following units":
		list = &c.Reloaded
	case "NOT restarting the following changed units":
		list = &c.NotRestarted
	case "adding secret", "adding secrets", "modifying secret", "modifying secrets":
		list = &c.Secrets
	case "removing secret", "removing secrets":
		list = &c.RemovedSecrets
	default:
		return
	}
	*list = addNames(*list, names)
}

// movedSocket matches what units.sh prints when it restarts a socket, with its service if that runs.
var movedSocket = regexp.MustCompile(`^deploy-ssh: restarting (\S+(?: and \S+)?), because (?:its|the) addresses`)

// rerunService matches what rerun.sh prints when it starts a service.
var rerunService = regexp.MustCompile(`^deploy-ssh: starting (\S+), because it failed`)

// maxUsers bounds the users whose units are noted.
const maxUsers = 100

func (s *logScanner) takeUserChanges(verb, names string) {
	a := s.changes.Users[s.user]
	list := map[string]*[]string{"stopping": &a.Stop, "starting": &a.Start, "restarting": &a.Restart, "reloading": &a.Reload, "NOT restarting": &a.Keep}[verb]
	if list == nil || s.user == "" || len(s.changes.Users) >= maxUsers {
		return
	}
	*list = addNames(*list, names)
	if s.changes.Users == nil {
		s.changes.Users = map[string]units.Actions{}
	}
	s.changes.Users[s.user] = a
}

func addNames(list []string, names string) []string {
	for name := range strings.SplitSeq(names, ", ") {
		if len(name) <= maxName {
			list = add(list, strings.Clone(name))
		}
	}
	return list
}

// maxName is the longest name that systemd allows for a unit.
const maxName = 255

// again is how switch.sh announces another try. What the log said before no longer matters.
const again = "; trying once more in "

// noManager is how units.sh names a user for whom there was nothing to activate.
const noManager = "deploy-ssh: no systemd of their own runs for user "

// removedUser is how switch.sh names one whose account is gone.
const removedUser = "deploy-ssh: ignoring the removed user "

func (s *logScanner) take(line string) {
	w := &s.messages
	if strings.HasPrefix(line, "deploy-ssh: ") && strings.Contains(line, again) {
		*w, s.inhibitors, s.refused = verdict.Messages{}, false, false
		return
	}
	if user, ok := strings.CutPrefix(line, noManager); ok {
		w.UserActivation = slices.DeleteFunc(w.UserActivation, func(name string) bool { return name == user })
		w.NoManager = add(w.NoManager, user)
		return
	}
	if user, ok := strings.CutPrefix(line, removedUser); ok {
		w.UserActivation = slices.DeleteFunc(w.UserActivation, func(name string) bool { return name == user })
		w.RemovedUsers = add(w.RemovedUsers, user)
		return
	}
	if s.inhibitors {
		if strings.Contains(line, " -> ") {
			w.LastError = join(w.LastError, line)
			return
		}
		if strings.TrimSpace(line) != "" {
			s.inhibitors = false
		}
	}
	switch {
	case strings.HasPrefix(line, "warning: the following units failed: "):
		for name := range strings.SplitSeq(strings.TrimPrefix(line, "warning: the following units failed: "), ", ") {
			w.FailedUnits = add(w.FailedUnits, strings.TrimSpace(name))
		}
	case hasAnyPrefix(line, "Failed to start ", "Failed to restart ", "Failed to reload ", "Failed to stop ") && strings.Contains(line, "."):
		w.RefusedJobs = add(w.RefusedJobs, line)
	case strings.HasPrefix(line, "Failed to run activate script"):
		w.ActivateFailed, w.LastError = true, message.Quote(line)
	case strings.HasPrefix(line, "Activation script snippet '") && strings.Contains(line, "' failed ("):
		if len(w.Snippets) == 0 {
			w.BeforeFailure = quotes(s.explainSnippet())
			w.Sops = verdict.SopsUndecrypted(s.recent)
		}
		name, _, _ := strings.Cut(strings.TrimPrefix(line, "Activation script snippet '"), "' failed (")
		w.ActivateFailed, w.LastError, w.Snippets = true, message.Quote(line), add(w.Snippets, name)
	case strings.HasPrefix(line, loaderFailed):
		w.LoaderFailed, w.LastError = true, message.Quote(line)
	case strings.HasPrefix(line, "warning: user activation for ") && strings.HasSuffix(line, " failed"):
		name := strings.TrimSuffix(strings.TrimPrefix(line, "warning: user activation for "), " failed")
		w.UserActivation = add(w.UserActivation, name)
		s.noteUserError(name)
	case strings.HasPrefix(line, "Pre-switch check '") && strings.HasSuffix(line, "' failed"):
		w.BeforeFailure = quotes(explaining(s.recent))
		w.Check = strings.TrimSuffix(strings.TrimPrefix(line, "Pre-switch check '"), "' failed")
	case strings.HasPrefix(line, "Pre-switch checks failed"):
		w.Check = cmp.Or(w.Check, "its name was not given")
	case strings.HasPrefix(line, "There are changes to critical components of the system:"):
		w.Inhibited, s.inhibitors = true, true
		w.LastError = ""
	case strings.HasPrefix(line, "Unable to list users with logind"):
		w.LastError = message.Quote(line)
	case w.Inhibited:
		// The components that differ explain more than any later line.
	case hasAnyPrefix(line, "Error: ", "error: "):
		w.LastError, s.refused = message.Quote(line), true
	case s.refused && strings.HasPrefix(line, "    "):
		// This is the cause of an error, below "Caused by:".
		w.LastError = join(w.LastError, line)
	case hasAnyPrefix(line, "Failed to ", "Could not ", "This is not a NixOS installation!"):
		w.LastError = message.Quote(line)
	}
}

// noteUserError keeps the lines that explain why the activation for a user has failed.
func (s *logScanner) noteUserError(user string) {
	lines := explaining(s.recent)
	if user != s.user || lines == nil || len(s.messages.UserErrors) >= maxUsers {
		return
	}
	if s.messages.UserErrors == nil {
		s.messages.UserErrors = map[string][]message.Quote{}
	}
	s.messages.UserErrors[user] = quotes(lines)
}

func join(a message.Quote, line string) message.Quote {
	switch b := message.Quote(strings.TrimSpace(line)); {
	case a == "":
		return b
	case len(a) <= 1000:
		return a + "; " + b
	}
	return a
}

func quotes(lines []string) (all []message.Quote) {
	for _, line := range lines {
		all = append(all, message.Quote(line))
	}
	return all
}

func add(list []string, name string) []string {
	if name == "" || len(list) >= maxNamed || slices.Contains(list, name) {
		return list
	}
	return append(list, name)
}

func hasAnyPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(s, p) })
}
