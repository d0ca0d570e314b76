// Package journal finds the trouble that only a host's journal and processes show, because systemd calls the job a success: a reload
// that nginx has refused, and a stop that was not clean. It is pure, and reads the answer of probe/askjournal.sh.
package journal

import (
	"cmp"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
)

// Reading is what a host has logged during a deploy, and which processes it runs afterwards.
type Reading struct {
	// began is the start of the activation. Older entries belong to earlier ones that have not ended well.
	began, now time.Time
	// entries has the oldest first.
	entries []entry
	// nginx has the processes of nginx by their service, and services has systemd's properties of those.
	nginx    map[string][]process
	services systemd.Units
	alive    map[int]bool
	// installed has the services and templates of the system.
	installed map[string]bool
}

// entry is one of the journal; see systemd.journal-fields(7).
type entry struct {
	Message  string `json:"MESSAGE"`
	Priority string `json:"PRIORITY"`
	PID      int    `json:"_PID,string"`
	Micros   int64  `json:"__REALTIME_TIMESTAMP,string"`
	// SentMicros is the writer's own time, which a line of standard output lacks. A busy journald stamps an entry much later.
	SentMicros int64 `json:"_SOURCE_REALTIME_TIMESTAMP,string"`
	// From is the unit that wrote the entry. About and Job are set in systemd's own entries, and Result at the end of a job.
	From   string `json:"_SYSTEMD_UNIT"`
	About  string `json:"UNIT"`
	Job    string `json:"JOB_TYPE"`
	Result string `json:"JOB_RESULT"`
}

func (e entry) at() time.Time   { return time.UnixMicro(cmp.Or(e.SentMicros, e.Micros)) }
func (e entry) bySystemd() bool { return e.PID == 1 }

func (e entry) isEmergency() bool {
	return !e.bySystemd() && (e.Priority == "0" || strings.Contains(e.Message, "[emerg]"))
}

// process has what we need of /proc/PID/stat; see proc_pid_stat(5).
type process struct {
	pid, parent int
	// age is how long it has run.
	age time.Duration
}

// tick is the unit of a process's start time. USER_HZ is 100 on all platforms of NixOS.
const tick = 10 * time.Millisecond

// parseStat returns a process, and its start time since the boot.
func parseStat(line string) (p process, started time.Duration, ok bool) {
	pid, _, _ := strings.Cut(line, " ")
	afterName := strings.Fields(line[strings.LastIndexByte(line, ')')+1:])
	if len(afterName) < 20 {
		return p, 0, false
	}
	p.pid, _ = strconv.Atoi(pid)
	p.parent, _ = strconv.Atoi(afterName[1])
	ticks, err := strconv.ParseInt(afterName[19], 10, 64)
	return p, time.Duration(ticks) * tick, err == nil
}

func parseTime(seconds string) time.Time {
	n, err := strconv.ParseFloat(seconds, 64)
	if err != nil {
		return time.Time{}
	}
	return time.UnixMicro(int64(n * 1e6))
}

// Parse reads a host's answer. It skips the entries that aren't text.
func Parse(answer string) (Reading, error) {
	r := Reading{nginx: map[string][]process{}, installed: map[string]bool{}}
	var shown strings.Builder
	var uptime time.Duration
	for line := range strings.Lines(answer) {
		switch name, value, _ := strings.Cut(strings.TrimSpace(line), " "); name {
		case "began":
			r.began = parseTime(value)
		case "now":
			seconds, stat, _ := strings.Cut(value, " ")
			if _, started, ok := parseStat(stat); ok {
				r.now = parseTime(seconds)
				uptime = started
			}
		case "nginx":
			service, stat, _ := strings.Cut(value, " ")
			if p, started, ok := parseStat(stat); ok && serviceName.MatchString(service) {
				p.age = uptime - started
				r.nginx[service] = append(r.nginx[service], p)
			}
		case "shown":
			shown.WriteString(value + "\n")
		case "has":
			r.installed[value] = true
		case "processes":
			r.alive = map[int]bool{}
			for folder := range strings.FieldsSeq(value) {
				pid, _ := strconv.Atoi(strings.TrimPrefix(folder, "/proc/"))
				r.alive[pid] = true
			}
		default:
			var e entry
			if json.Unmarshal([]byte(line), &e) == nil {
				r.entries = append(r.entries, e)
			}
		}
	}
	if r.began.IsZero() || r.now.IsZero() || r.alive == nil {
		return Reading{}, errors.New("the host's answer is incomplete")
	}
	r.services = systemd.Parse(shown.String())
	slices.Reverse(r.entries)
	slices.SortStableFunc(r.entries, func(a, b entry) int { return a.at().Compare(b.at()) })
	return r, nil
}

// serviceName matches the names that may go into our own sentences.
var serviceName = regexp.MustCompile(`^[\w:.@\\-]{1,247}\.service$`)

// follows reports whether systemd has begun one of these kinds of job for a service before an entry, and no earlier than since.
func (r Reading) follows(e entry, service string, since time.Time, jobs ...string) bool {
	return slices.ContainsFunc(r.entries, func(job entry) bool {
		isInTime := !job.at().Before(since) && !job.at().After(e.at())
		return job.bySystemd() && job.About == service && slices.Contains(jobs, job.Job) && isInTime
	})
}
