package diagnosis

import (
	"cmp"
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

const mostUnits = 3

// JournalScript asks for the journals of the first few of these failed units. A deploy passes its id and the age of its probe, so that
// nothing from before it is quoted. Without an id, the whole boot counts.
func JournalScript(units []string, id string, age time.Duration) string {
	names := strings.Join(toExplain(units), "\n")
	return scripts.Program("journal.sh", shell.Vars{"units": names, "id": id, "age": int(age.Seconds()) + 1}).String()
}

// entry is an entry of the journal; see systemd.journal-fields(7).
type entry struct {
	Message  entryText `json:"MESSAGE"`
	Priority string    `json:"PRIORITY"`
	PID      string    `json:"_PID"`
	// Container is set in what podman passes on from a container.
	Container string `json:"CONTAINER_NAME"`
	// Result is set in systemd's message that the unit has failed.
	Result string `json:"UNIT_RESULT"`
	// Restarts is set in its message that it will start the unit again, which also follows an end that is no failure.
	Restarts string `json:"N_RESTARTS"`
	// Job is set in its messages about the begin and the end of a job, and JobResult only in the latter.
	Job       string `json:"JOB_TYPE"`
	JobResult string `json:"JOB_RESULT"`
	// About is the start of the unit that systemd writes about, From the one that wrote itself.
	About string `json:"INVOCATION_ID"`
	From  string `json:"_SYSTEMD_INVOCATION_ID"`
	// AboutUsers takes the place of About in the entries of a user's systemd.
	AboutUsers string `json:"USER_INVOCATION_ID"`
}

func (e entry) start() string   { return cmp.Or(e.About, e.AboutUsers, e.From) }
func (e entry) bySystemd() bool { return e.PID == "1" || e.AboutUsers != "" }

func (e entry) isReload() bool { return e.bySystemd() && e.Job == "reload" }
func (e entry) isFailedReload() bool {
	return e.isReload() && e.JobResult != "" && e.JobResult != "done"
}

// entryText is a text, which journalctl writes as a list of bytes if it has colours.
type entryText string

func (m *entryText) UnmarshalJSON(data []byte) error {
	if json.Unmarshal(data, (*string)(m)) == nil {
		return nil
	}
	var raw []byte
	err := json.Unmarshal(data, &raw)
	*m = entryText(redact.Plain(string(raw)))
	return err
}

// Failure is what the journal shows about the failed run of a unit.
type Failure struct {
	// Text says in our words that Unit has failed, and Remedy what helps, if that is known.
	Unit, Text, Remedy string
	Excerpt
}

// Journal makes a message "UNIT failed: HEADLINE" of each of the [Failures], with the other lines below it.
func Journal(units []string, answer string, hide func(string) string) (all message.List) {
	for _, f := range Failures(units, answer, hide) {
		others := slices.DeleteFunc(f.Lines, func(line string) bool { return line == f.Headline })
		quote := message.Quote(f.Headline) + message.Lines(others...).Quote
		all = append(all, message.Message{Kind: message.UnitLog, Text: f.Text, Quote: quote, Units: []string{f.Unit}})
		if f.Remedy != "" {
			all = append(all, message.Quoting(f.Remedy, ""))
		}
	}
	return all
}

// Failures reads the answer of [JournalScript]. hide takes the secrets out of each entry first, because no redactor recognizes a
// secret that we have shortened.
func Failures(units []string, answer string, hide func(string) string) (all []Failure) {
	entries, settings := map[string][]entry{}, map[string][]string{}
	unit := ""
	for line := range strings.Lines(answer) {
		var e entry
		if name, ok := strings.CutPrefix(line, "unit "); ok {
			unit = strings.TrimSpace(name)
		} else if json.Unmarshal([]byte(line), &e) == nil {
			e.Message = entryText(hide(string(e.Message)))
			entries[unit] = append(entries[unit], e)
		} else {
			settings[unit] = append(settings[unit], strings.TrimSpace(line))
		}
	}
	for _, unit := range toExplain(units) {
		if f := explain(unit, withSettings(withoutRuntime(lastFailure(entries[unit])), settings[unit])); f.Headline != "" {
			all = append(all, f)
		}
	}
	return all
}

// settingErrors are systemd's errors that don't name the value of their setting, by what systemctl shows of that setting.
var settingErrors = []struct{ error, setting *regexp.Regexp }{
	{regexp.MustCompile(`Failed to load environment files`), regexp.MustCompile(`^EnvironmentFiles=(.*) \(ignore_errors=no\)$`)},
	{regexp.MustCompile(`Failed (at step USER |to determine user credentials)`), regexp.MustCompile(`^(User=.+)$`)},
	{regexp.MustCompile(`Failed (at step GROUP |to determine group credentials)`), regexp.MustCompile(`^(Group=.+)$`)},
	{regexp.MustCompile(`Changing to the requested working directory failed`), regexp.MustCompile(`^WorkingDirectory=(.+)$`)},
}

// withSettings adds to such errors the settings that they are about, before the reason at their end.
func withSettings(entries []entry, settings []string) []entry {
	for i := range entries {
		for _, known := range settingErrors {
			for _, line := range settings {
				text := string(entries[i].Message)
				lastColon := strings.LastIndex(text, ": ")
				if m := known.setting.FindStringSubmatch(line); m != nil && lastColon >= 0 && known.error.MatchString(text[:lastColon]) {
					entries[i].Message = entryText(text[:lastColon] + " (" + m[1] + ")" + text[lastColon:])
				}
			}
		}
	}
	return entries
}

// lastFailure returns the entries of the last start that failed or had to be repeated, or of a later reload that failed. Lines of a process that has ended quickly may name
// no start, and may even be stored before systemd's first line about it.
func lastFailure(entries []entry) []entry {
	for i, failed := range slices.Backward(entries) {
		if failed.isFailedReload() {
			begin := i
			for begin > 0 && !entries[begin-1].isReload() {
				begin--
			}
			return entries[begin:]
		}
		if failed.bySystemd() && (failed.Result != "" || failed.Restarts != "") {
			first := slices.IndexFunc(entries, func(e entry) bool { return e.start() == failed.start() })
			if !slices.ContainsFunc(entries[first:], func(e entry) bool { return !e.bySystemd() }) {
				for first > 0 && entries[first-1].start() == "" && !entries[first-1].bySystemd() {
					first--
				}
			}
			return slices.DeleteFunc(entries[first:], func(e entry) bool { return e.start() != "" && e.start() != failed.start() })
		}
	}
	return nil
}

// withoutRuntime leaves out what podman says about a container that has written something itself, because its cleanup comes last.
func withoutRuntime(entries []entry) []entry {
	if !slices.ContainsFunc(entries, func(e entry) bool { return e.Container != "" }) {
		return entries
	}
	return slices.DeleteFunc(entries, func(e entry) bool { return e.Container == "" && !e.bySystemd() })
}

// ignoredProblem matches a line about a problem that didn't stop the unit, in systemd's wording.
var ignoredProblem = regexp.MustCompile(`, ignoring(\.?$|: )`)

func explain(unit string, entries []entry) Failure {
	var own []string
	var why, result, pid string
	beforeExit := 0
	for _, e := range entries {
		switch text := strings.TrimPrefix(string(e.Message), path.Base(unit)+": "); {
		case ignoredProblem.MatchString(text) && (e.bySystemd() || string(e.Message) != text):
		case !e.bySystemd():
			own = append(own, strings.Split(text, "\n")...)
			if why == "" || e.PID == pid {
				beforeExit, pid = len(own), e.PID
			}
		case e.Priority <= "5": // a notice or worse
			why, result = cmp.Or(why, text), cmp.Or(result, e.Result)
		}
	}
	// What other processes print after the exit is mostly from ExecStopPost. But the journal can be late with a quick program's lines.
	if slices.ContainsFunc(own[:beforeExit], isComplaint) {
		own = own[:beforeExit]
	}
	f := Failure{Unit: unit, Text: unit + " failed", Excerpt: LastLines(own)}
	if u := undecrypted(unit, own); u.Cause != "" {
		return Failure{unit, u.Cause, u.Remedy, LastLines(u.Lines)}
	}
	if slices.ContainsFunc(entries, entry.isFailedReload) && result == "" {
		f.Text += " to reload"
		result = "exit-code"
	}
	if why == "" && slices.ContainsFunc(entries, func(e entry) bool { return e.Restarts != "" }) {
		why = "it no longer stays up, although its exit status is good"
	}
	if result != "exit-code" || f.Headline == "" { // only systemd knows that a program was killed or took too long
		f.Headline = LastLines([]string{why}).Headline
		f.Lines = append(f.Lines, f.Headline)
	}
	return f
}
