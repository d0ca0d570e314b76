package layout

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// wallClock is what reads the time of day in a script, or compares files by it.
var wallClock = regexp.MustCompile(`\bdate\b|\bSECONDS\b|-[acm]?newer\b|-[acm](min|time)\b|\s-[no]t\s|OnCalendar|EPOCH|%[CT]\+`)

// byTheClock are the exceptions. They compare times over a reboot, which only the time of day outlasts, or only
// choose which units systemd describes in more detail.
var byTheClock = map[string]string{
	"closure/buildhost.sh":         "# an expiry", // sshd lets keys expire by the time of day
	"closure/leftovers.sh":         "# compared with the times of files",
	"closure/keep.sh":              "-mtime +7",
	"closure/release.sh":           `find "$left" -prune -mtime`,
	"activate/cleanup.sh":          `find "$left" -prune -mtime`,
	"activate/trial/postmortem.sh": `-newer "$reboot_note"`, // only a quotation depends on it
	"probe/hold.sh":                `-mmin "-$((held_reboot`,
	"probe/exits.sh":               "since=$(($(date +%s)", // journalctl selects by the time of day
	"activate/nologin.sh":          "since=$(($(date +%s)", // for journalctl too
	"probe/asktimer.sh":            "ended - $(date +%s)",  // only an estimate in status depends on it
	"deploy/trouble.sh":            "now=$(date +%s)",      // compared with the times in the journal
	"probe/askjournal.sh":          "$(date +%s",           // compared with the times in the journal
	"probe/journalnews.sh":         `-nt "$1.before"`,      // it only chooses whether the journal is read
	"probe/guests.sh":              "+time %s",             // compared with the time at which Docker has started a container
	"probe/askmoves.sh":            `-newer "$3"`,          // only its time says when a file was written; nothing waits by it
	"probe/restarts.sh":            "-mmin -0.2",
	"probe/inputs.sh":              "-printf", // only its file time says when a service has started; nothing waits by it
	"probe/noteinputs.sh":          "-printf", // or when a link has moved
	"probe/userservices.sh":        "-mmin -0.25",
	"probe/units.sh":               `-mmin "-${recent:-0.2}"`,
}

// The time of day can jump while a script waits on a host, as when a new system sets it for
// the first time. So no script counts by it: clock.sh has the host's uptime.
func TestScriptsWaitByUptime(t *testing.T) {
	seen := 0
	err := filepath.WalkDir("../../internal", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".sh") {
			return err
		}
		seen++
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name := strings.TrimPrefix(filepath.ToSlash(path), "../../internal/")
		for i, line := range strings.Split(string(text), "\n") {
			code, _, _ := strings.Cut(" "+line, " #")
			if allowed := byTheClock[name]; wallClock.MatchString(code) && (allowed == "" || !strings.Contains(line, allowed)) {
				t.Errorf("%s:%d counts by the wall clock: %s", name, i+1, strings.TrimSpace(line))
			}
		}
		return nil
	})
	if err != nil || seen == 0 {
		t.Fatalf("%d scripts read: %v", seen, err)
	}
}
