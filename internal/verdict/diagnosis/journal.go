package diagnosis

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

const (
	mostUnits = 3
	// mostLines is how many of a unit's last lines follow its cause.
	mostLines = 3
	// causeReach is how many lines a cause may come before a closing remark.
	causeReach = 5
	// longest bounds a line, in bytes. We drop a longer one, because the redactor may miss a secret that was cut.
	longest = 500
)

// JournalScript asks for the journals of the first few of these failed units.
func JournalScript(units []string) string {
	units = installersFirst(units)
	return scripts.Program("journal.sh", shell.Vars{"units": strings.Join(units[:min(len(units), mostUnits)], "\n")}).String()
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
}

func (e entry) start() string   { return cmp.Or(e.About, e.From) }
func (e entry) bySystemd() bool { return e.PID == "1" }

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

var (
	complaint = regexp.MustCompile(`(?i)error|fatal|panic|emerg|exception|fail|refused|denied|invalid|cannot|can't|could not|unable|no such|not found|unrecognized|unknown (?:directive|option|setting)`)
	// ignoredProblem matches a line about a problem that didn't stop the program, in systemd's wording.
	ignoredProblem = regexp.MustCompile(`, ignoring(\.?$|: )`)
	// warning matches the label with which a line calls itself a warning.
	warning = regexp.MustCompile(`\bWARN(ING)?\b|(?i:warn(ing)?[:\]]|level"?[=:]"?warn)`)
	// closingRemark matches what systemd, mount, nginx, Redis and PostgreSQL say after they have named the cause.
	closingRemark = regexp.MustCompile(`^Failed at step [A-Z_]+ spawning |dmesg\(1\) may have more|configuration file \S+ (test failed|contains errors)$|, aborting\.$|AOF loading aborted$|` +
		`still could not bind\(\)$|could not create any .* sockets$|due to startup process failure$`)
	// ownPrefix matches the time and the process id with which many programs begin a line. Its group is nginx's level.
	ownPrefix = regexp.MustCompile(`^(?:\d+:[A-Z] \d\d \w{3} \d{4} [\d:.]{8,} [#*.-] )?` +
		`(?:(?:time=|t=|\[)?"?\d{4}[-/]\d\d[-/]\d\d[ T]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z| ?[-+]\d\d:?\d\d| UTC)?["\]]?:?\s+)?` +
		`(?:\[\d+\]:? +|(\[\w+\] )\d+#\d+: )?`)
)

// clutter is what pushes a cause out of sight, and what replaces it.
var clutter = []struct {
	pattern *regexp.Regexp
	short   string
}{
	{ownPrefix, "$1"},
	// The folder of a script or program that begins the line with its own name.
	{regexp.MustCompile(`^/nix/store/\w{32}-(?:\S+/)?([^/\s]+: )`), "$1"},
	// The hash of a store path that comes before its error.
	{regexp.MustCompile(`/nix/store/\w{32}(-\S+(?::| failed) )`), "…$1"},
	// OpenSSL's stack of errors, whose first reason is the cause.
	{regexp.MustCompile(`(?:: \w+\(\) failed)? \(SSL: error:[0-9A-F]{8}:[^:]*:[^:]*:([^:]+?)(?:(?::| error:).*)?\)$`), ": $1"},
}

func withoutClutter(line string) string {
	for _, c := range clutter {
		line = c.pattern.ReplaceAllString(line, c.short)
	}
	return line
}

// Journal reads the answer of [JournalScript]. It returns a message "UNIT failed: CAUSE" for each unit whose journal shows
// a failure, and below it the unit's other last lines. hide takes the secrets out of each entry first, because no redactor
// recognizes a secret that we have shortened.
func Journal(units []string, answer string, hide func(string) string) (all message.List) {
	units = installersFirst(units)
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
	for _, unit := range units[:min(len(units), mostUnits)] {
		all = append(all, explain(unit, withSettings(withoutRuntime(lastFailure(entries[unit])), settings[unit]))...)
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

func explain(unit string, entries []entry) message.List {
	var own []string
	var why, result string
	beforeExit := 0
	for _, e := range entries {
		for text := range strings.Lines(strings.ToValidUTF8(string(e.Message), "�")) {
			switch text = strings.TrimSpace(strings.TrimPrefix(text, unit+": ")); {
			case text == "" || len(text) > longest || ignoredProblem.MatchString(text):
			case !e.bySystemd():
				own = append(own, withoutClutter(text))
			case e.Priority <= "5": // a notice or worse
				if why == "" {
					beforeExit = len(own)
				}
				why, result = cmp.Or(why, text), cmp.Or(result, e.Result)
			}
		}
	}
	if known := undecrypted(unit, own); known != nil {
		return known
	}
	verb := " failed"
	if slices.ContainsFunc(entries, entry.isFailedReload) && result == "" {
		verb = " failed to reload"
		result = "exit-code"
	}
	// A program that was killed or took too long has not said why.
	if result == "exit-code" && len(own) > 0 {
		// What comes after the exit is mostly from ExecStopPost. But the journal can be late with a program's last lines.
		if why = lastComplaint(own[:cmp.Or(beforeExit, len(own))]); !complaint.MatchString(why) {
			why = lastComplaint(own)
		}
	}
	if why == "" && slices.ContainsFunc(entries, func(e entry) bool { return e.Restarts != "" }) {
		why = "it no longer stays up, although its exit status is good"
	}
	if why == "" {
		return nil
	}
	lines := []string{why}
	for _, text := range own[max(0, len(own)-mostLines):] {
		// nginx writes an error twice, once after its name.
		isRepeated := func(shown string) bool {
			shown = strings.TrimPrefix(shown, message.QuoteMark)
			return shown == text || strings.HasSuffix(shown, ": "+text) || strings.HasSuffix(text, ": "+shown)
		}
		if !slices.ContainsFunc(lines, isRepeated) {
			lines = append(lines, message.QuoteMark+text)
		}
	}
	return message.List{{Kind: message.UnitLog, Text: unit + verb, Quote: message.Quote(strings.Join(lines, "\n")), Units: []string{unit}}}
}

// lastComplaint returns the last line that reads like an error, or else the last line.
func lastComplaint(lines []string) string {
	// agenix's unit goes on after this error, and complains about the missing file.
	if i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "age: error: ") }); i >= 0 {
		return lines[i]
	}
	lines = withoutWarnings(lines)
	for i, line := range slices.Backward(lines) {
		followsCause := closingRemark.MatchString(line) && slices.ContainsFunc(lines[max(0, i-causeReach):i], complaint.MatchString)
		if complaint.MatchString(line) && !followsCause {
			return line
		}
	}
	return lines[len(lines)-1]
}

// withoutWarnings leaves out the warnings after which the program went on. It keeps one after which the program only gave up,
// as Redis does if its port is in use.
func withoutWarnings(lines []string) (kept []string) {
	for i, line := range lines {
		label := warning.FindStringIndex(line)
		isWarning := label != nil && !complaint.MatchString(line[:label[0]])
		wentOn := i+1 < len(lines) && !strings.HasSuffix(lines[i+1], ", aborting.")
		if !isWarning || !wentOn {
			kept = append(kept, line)
		}
	}
	return kept
}
