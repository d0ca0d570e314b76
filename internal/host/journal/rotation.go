package journal

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// This file decides from when on a unit's lines can be masked. A host has only the present value of each secret.

// Rotations says when the secrets of a host were last written, and which units use them.
type Rotations struct {
	// System is the running one; empty on a host without NixOS.
	System string
	// Users are the units that name a path, which may be a pattern or a folder. AllUnits takes every unit for a user of every secret.
	Users    []host.Watched
	AllUnits bool

	written map[string]time.Time
	// jobs has the starts and stops of units, the oldest first.
	jobs map[string][]unitJob
}

type unitJob struct {
	at     time.Time
	isStop bool
}

// ParseRotations reads the answer of probe/secrettimes.sh.
func ParseRotations(answer []string) (*Rotations, error) {
	r := &Rotations{written: map[string]time.Time{}, jobs: map[string][]unitJob{}}
	for _, line := range answer {
		switch kind, rest, _ := strings.Cut(line, " "); kind {
		case "system":
			r.System = rest
		case "secret":
			seconds, file, _ := strings.Cut(rest, " ")
			sinceEpoch, err := time.ParseDuration(seconds + "s")
			if err != nil {
				return nil, fmt.Errorf("the time of a secret: %w", err)
			}
			r.written[file] = later(r.written[file], time.UnixMicro(sinceEpoch.Microseconds()))
			if uid, isPersonal := strings.CutPrefix(path.Dir(file), "/run/user/"); isPersonal {
				r.Users = append(r.Users, host.Watched{Unit: "user@" + uid + ".service", Path: file})
			}
		}
	}
	return r, nil
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Latest is when the newest secret was written; zero if the host has none.
func (r *Rotations) Latest() (latest time.Time) {
	for _, at := range r.written {
		latest = later(latest, at)
	}
	return latest
}

// lastWritten is [Rotations.Latest] for the secrets of one unit.
func (r *Rotations) lastWritten(unit string) (latest time.Time) {
	if r.AllUnits {
		return r.Latest()
	}
	for _, user := range r.Users {
		if named, isFor := user.For(unit); isFor {
			for file, at := range r.written {
				if leadsTo(named.Path, file) {
					latest = later(latest, at)
				}
			}
		}
	}
	return latest
}

// leadsTo reports whether a pattern matches a secret, or a folder in /run that has it. Other folders, such as /var/lib, are not for secrets alone.
func leadsTo(pattern, file string) bool {
	for {
		if matches, _ := path.Match(pattern, file); matches {
			return true
		}
		if file = path.Dir(file); !strings.HasPrefix(file, "/run/") || file == "/run/user" {
			return false
		}
	}
}

// The MESSAGE_IDs of systemd's messages about jobs (sd-messages.h).
const (
	unitStartingID = "7d4958e842da4a758f6c1cdc7b36dcc5"
	unitStartedID  = "39f53479d3a045ac8e11786248231fbf"
	unitStoppedID  = "9d1aaa27d60140bd96365438aad20286"
)

// restartWindow is how soon after a write a unit's stop is taken for its restart with the new value. A later one may be that
// of a service which reads the file each time.
const restartWindow = time.Hour

// JobsQuery returns the arguments for journalctl whose lines [Rotations.AddJob] takes; nil if no unit uses a secret.
func (r *Rotations) JobsQuery() []string {
	first, units := r.Latest(), map[string]bool{}
	for _, user := range r.Users {
		if at := r.lastWritten(user.Unit); !at.IsZero() {
			units["UNIT="+user.Unit] = true
			if at.Before(first) {
				first = at
			}
		}
	}
	if len(units) == 0 {
		return nil
	}
	return slices.Concat([]string{
		"--output=json", "--output-fields=UNIT,MESSAGE_ID,_SOURCE_REALTIME_TIMESTAMP", Since(first), until(r.Latest().Add(restartWindow)),
		"_PID=1", "MESSAGE_ID=" + unitStartingID, "MESSAGE_ID=" + unitStartedID, "MESSAGE_ID=" + unitStoppedID,
	}, slices.Sorted(maps.Keys(units)))
}

// AddJob takes a line of the answer to [Rotations.JobsQuery].
func (r *Rotations) AddJob(line []byte) {
	e := gjson.ParseBytes(line)
	unit := e.Get("UNIT").Str
	// systemd's own time is before all lines of the next start, even if journald lags behind.
	at := time.UnixMicro(e.Get("_SOURCE_REALTIME_TIMESTAMP").Int())
	r.jobs[unit] = append(r.jobs[unit], unitJob{at, e.Get("MESSAGE_ID").Str == unitStoppedID})
}

// cutoff is when a unit's lines begin to have only present values; zero for a unit without secrets. A process that was
// running at the write goes on with the old value until its restart.
func (r *Rotations) cutoff(unit string) time.Time {
	cutoff := r.ownCutoff(unit)
	if unit != "docker.service" {
		return cutoff
	}
	// With NixOS's default log driver, Docker itself writes what its containers print.
	for _, user := range r.Users {
		if strings.HasPrefix(user.Unit, "docker-") || strings.Contains(user.Unit, "compose") {
			cutoff = later(cutoff, r.ownCutoff(user.Unit))
		}
	}
	return cutoff
}

func (r *Rotations) ownCutoff(unit string) time.Time {
	written := r.lastWritten(unit)
	for _, job := range r.jobs[unit] {
		if !job.at.After(written) {
			continue
		}
		if job.isStop && job.at.Sub(written) < restartWindow {
			return job.at
		}
		break
	}
	return written
}

// cutoffs returns every time that [Rotations.cutoff] may return, in order.
func (r *Rotations) cutoffs() []time.Time {
	all := slices.Collect(maps.Values(r.written))
	for unit := range r.jobs {
		all = append(all, r.ownCutoff(unit))
	}
	slices.SortFunc(all, time.Time.Compare)
	return slices.CompactFunc(all, time.Time.Equal)
}

// Since is the option of journalctl that begins at a time.
func Since(t time.Time) string { return "--since=" + timestamp(t) }

func until(t time.Time) string { return "--until=" + timestamp(t) }

func timestamp(t time.Time) string { return fmt.Sprintf("@%d.%06d", t.Unix(), t.Nanosecond()/1000) }
