package activate

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// answer reads what supervise.sh sends: "name value" lines, pieces of the log as raw bytes after a
// line with their length, and at the end an observation.
type answer struct {
	sink   Sink
	log    logScanner
	logged int64 // bytes of the log received over all connections
	// news grows whenever the host sends something about the run itself.
	news int64
	// begun is whether the run is known to have started.
	begun   bool
	raw     int64 // bytes of the log still to come before the next line
	line    []byte
	observe bool
	// waiting is how many seconds the run had been followed when the host began to list jobs;
	// -1 between such lists.
	waiting int
	// listed counts these lists.
	listed int
	// invited counts the fresh logins that this session has asked for.
	invited int
	jobs    []string
	seen    bytes.Buffer

	sw           verdict.Switch
	profileError string
	host         host.Host
	parsed       bool
}

func newAnswer(unit string, sink Sink) *answer {
	return &answer{sink: sink, waiting: -1, sw: verdict.Switch{Unit: unit}}
}

// restart forgets what a lost connection has sent by half. Of the log it has passed on every byte
// that came.
func (a *answer) restart() {
	a.raw, a.line, a.observe, a.waiting, a.sw.Since = 0, nil, false, -1, nil
	a.seen.Reset()
	a.invited = 0
	// The next session knows better whether the run has started.
	a.sw.NotScheduled, a.sw.Collected, a.profileError = "", false, ""
	a.sw.CopyOutdated = false
}

// maxLine bounds a line outside of the log, maxSeen an observation, maxJobs the number of jobs
// kept, and maxJob the line of one: systemd's names have 255 bytes at most.
const (
	maxLine = 1 << 20
	maxSeen = remote.MostAnswer
	maxJobs = 100
	maxJob  = 1 << 10
)

// maxInvited is how often follow_run in supervise.sh can ask for a fresh login. Each costs the deployer a process.
const maxInvited = 2

// resumable reports whether another session can go on after an error: the connection was lost, or
// the run has started and something failed for a moment, such as sudo while the activation
// replaces it.
func (a *answer) resumable(err error) bool {
	var way *remote.Error
	return errors.As(err, &way) && (way.Kind == remote.Lost || a.begun && !way.Final)
}

func (a *answer) Write(p []byte) (int, error) {
	n := len(p)
	for len(p) > 0 {
		if a.raw > 0 {
			piece := p[:min(int64(len(p)), a.raw)]
			p = p[len(piece):]
			a.raw -= int64(len(piece))
			a.logged += int64(len(piece))
			a.news += int64(len(piece))
			a.log.Write(piece)
			if _, err := a.sink.Log.Write(piece); err != nil {
				return 0, err
			}
			continue
		}
		i := bytes.IndexByte(p, '\n')
		if i < 0 {
			a.line = append(a.line, p...)
			if len(a.line) > maxLine {
				return 0, fmt.Errorf("reading the host's answer: a line of more than %d bytes", maxLine)
			}
			break
		}
		line := strings.ReplaceAll(string(append(a.line, p[:i]...)), "\r", " ")
		a.line, p = nil, p[i+1:]
		if err := a.take(line); err != nil {
			return 0, message.Unexpected(err)
		}
	}
	return n, nil
}

func (a *answer) take(line string) error {
	if a.observe {
		if a.seen.Len()+len(line) > maxSeen {
			return fmt.Errorf("reading the host's answer: an observation of more than %s", bytesize.Text(maxSeen))
		}
		a.seen.WriteString(line + "\n")
		return nil
	}
	name, value, _ := strings.Cut(line, " ")
	if name != "job" {
		a.passJobs()
	}
	switch name {
	case "waiting":
		n, err := strconv.Atoi(value)
		if err != nil {
			return fmt.Errorf("reading the host's answer: waiting since %q", value)
		}
		a.waiting = n
		a.news++
	case "job":
		kind, unit, _ := strings.Cut(value, " ")
		jobs := &a.jobs
		if a.waiting < 0 {
			jobs = &a.sw.Jobs
		}
		if len(*jobs) < maxJobs && len(line) < maxJob {
			*jobs = append(*jobs, kind+" of "+unit)
		}
	case "log":
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil || n < 0 {
			return fmt.Errorf("reading the host's answer: log length %q", value)
		}
		a.raw = n
	case "unit":
		a.begun = true
	case "alive":
		a.news++
		if a.sink.Running != nil && !a.over() {
			a.sink.Running()
		}
	case "cut-off":
		if a.sink.CutOff != nil && value != "" && len(value) < maxJob {
			a.sink.CutOff(value)
		}
	case "settling":
		if a.sink.Settling != nil {
			a.sink.Settling(describeWait(value))
		}
	case "crashed":
		if a.sink.Crashed != nil && len(value) <= maxName && len(strings.Fields(value)) == 1 {
			a.sink.Crashed(value)
		}
	case "steady":
		a.news++
		if a.invited++; a.sink.Steady != nil && a.invited <= maxInvited {
			a.sink.Steady()
		}
	case "reached":
		a.sw.Reached = value
	case "superseded":
		a.sw.Superseded = true
	case "not-scheduled":
		a.sw.NotScheduled = cmp.Or(strings.TrimSpace(value), "systemd-run failed without a message")
	case "copy-outdated":
		a.sw.CopyOutdated = true
	case "collected":
		a.sw.Collected = true
		a.sw.NotScheduled = "the system was collected as garbage since the probe; run again"
	case "profile-error":
		a.profileError = strings.TrimSpace(value)
	case "ended":
		a.sw.Ended = true
	case "service-result":
		a.sw.ServiceResult = value
	case "exit-code":
		a.sw.ExitCode = value
	case "exit-status":
		a.sw.ExitStatus = value
	case "ended-at": // for finished in supervise.sh
	case "since":
		// It becomes part of a note, so it must be nothing but a path.
		link, path, _ := strings.Cut(value, " ")
		if link != "running" && link != "profile" || strings.Contains(path, " ") || len(a.sw.Since) == 2 {
			return fmt.Errorf("reading the host's answer: unexpected line %q", line)
		}
		a.sw.Since = append(a.sw.Since, value)
	case "tries":
		a.sw.Tries, _ = strconv.Atoi(value)
	case "unloaded":
		a.sw.Unloaded = true
	case "locked":
		a.sw.LockHeld, a.sw.Holder = true, value
	case "still-running":
		a.sw.StillRunning = true
	case "gone":
		a.sw.Gone = true
		a.sw.Journal = message.Quote(strings.TrimSpace(value))
	case "observation":
		a.observe = true
	default:
		return fmt.Errorf("reading the host's answer: unexpected line %q", line)
	}
	return nil
}

// describeWait puts a line "WHY UNIT SECONDS" of announce_wait into words.
func describeWait(line string) string {
	var why, unit string
	var seconds int
	if _, err := fmt.Sscanf(line, "%s %255s %d", &why, &unit, &seconds); err == nil {
		switch why {
		case "due":
			return fmt.Sprintf("%s has exited; waiting %ds for its restart", unit, seconds)
		case "waits":
			return unit + " has failed; starting it again without waiting for its restart"
		case "restarted", "exited":
			return fmt.Sprintf("waiting to see if %s stays up after its restart", unit)
		}
	}
	return message.Settling
}

// over reports whether the run is known to be over, or the host has stopped following it.
func (a *answer) over() bool {
	return a.observe || a.sw.Ended || a.sw.Gone || a.sw.StillRunning
}

// passJobs passes on a list of jobs that has ended.
func (a *answer) passJobs() {
	if a.waiting >= 0 && a.sink.Waiting != nil {
		a.listed++
		a.sink.Waiting(a.jobs, time.Duration(a.waiting)*time.Second)
	}
	a.waiting, a.jobs = -1, nil
}

// finish reads the observation after the script has ended well.
func (a *answer) finish() error {
	h, err := host.Parse(a.seen.Bytes())
	if err != nil {
		return message.Unexpected(err)
	}
	a.host, a.parsed = h, true
	return nil
}

func (a *answer) outcome(reconnects int) Outcome {
	a.log.flush()
	a.sw.Messages, a.sw.Changes, a.sw.LastLines = a.log.messages, a.log.changes, quotes(a.log.last)
	if a.sw.Ended && (a.sw.ServiceResult == "" || a.sw.ExitCode == "") {
		// An empty record, as on a full /run, doesn't prove that the run has ended.
		a.sw.Ended, a.sw.Gone = false, true
	}
	return Outcome{Switch: a.sw, ProfileError: a.profileError, Host: a.host, Begun: a.begun, Seen: a.parsed, Reconnects: reconnects}
}
