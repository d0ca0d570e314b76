package journal

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// In all examples the activation begins at second 100, and the host answers at second 110. Process 50 is nginx's master.

func logged(second float64, fields map[string]string) string {
	fields["__REALTIME_TIMESTAMP"] = fmt.Sprint(int64(second * 1e6))
	line, _ := json.Marshal(fields)
	return string(line)
}

func bySystemd(second float64, unit, job, text string) string {
	return logged(second, map[string]string{"_PID": "1", "UNIT": unit, "JOB_TYPE": job, "MESSAGE": unit + ": " + text})
}

func byNginx(second float64, pid int, text string) string {
	line := fmt.Sprintf("2027/01/08 10:00:00 [emerg] %d#%d: %s", pid, pid, text)
	return logged(second, map[string]string{"_PID": fmt.Sprint(pid), "_SYSTEMD_UNIT": "web.service", "PRIORITY": "6", "MESSAGE": line})
}

// stat is the line of a process that has started at a second. The host has booted at second -1000.
func stat(pid, parent int, second float64) string {
	return fmt.Sprintf("%d (a) b) S %d%s %d 0", pid, parent, strings.Repeat(" 0", 17), int((second+1000)*100))
}

func nginx(pid, parent int, second float64) string { return "nginx " + stat(pid, parent, second) }

// read takes the entries in the order in which they were logged, and the processes of nginx.
func read(t *testing.T, lines ...string) Reading {
	entries := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return line[0] != '{' })
	slices.Reverse(entries)
	processes := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return line[0] == '{' })
	all := slices.Concat([]string{"began 100.000000"}, entries, []string{"now 110.000000 " + stat(9, 8, 110)}, processes, []string{"processes /proc/1 /proc/70"})
	r, err := Parse(strings.Join(all, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func summary(lines []host.LoggedLine) (text string) {
	for _, l := range lines {
		_, words, _ := strings.Cut(l.Line, ": ")
		text += l.Unit + " " + words
	}
	return text
}

func TestRefusedReloads(t *testing.T) {
	const inUse = "bind() to 127.0.0.1:80 failed (98: Address already in use)"
	const noLog = `open() "/var/log/a" failed (13: Permission denied)`
	master, oldWorker, reload := nginx(50, 1, 5), nginx(51, 50, 5), bySystemd(101, "web.service", "reload", "Reloading")
	refusal, gaveUp := byNginx(101.1, 50, inUse), byNginx(103.6, 50, "still could not bind()")
	for name, c := range map[string]struct {
		lines   []string
		want    string
		isEarly bool
	}{
		"a good reload":                {lines: []string{reload, master, nginx(52, 50, 101.1)}},
		"an address is in use":         {lines: []string{reload, refusal, gaveUp, master, oldWorker}, want: "web.service " + inUse},
		"it still tries":               {lines: []string{byNginx(109.9, 50, inUse), master, oldWorker}, want: "web.service " + inUse, isEarly: true},
		"it gets the address later":    {lines: []string{reload, refusal, master, oldWorker, nginx(52, 50, 101.6)}},
		"a helper sends the signal":    {lines: []string{byNginx(101, 50, "zone changed"), master, oldWorker}, want: "web.service zone changed"},
		"a second reload succeeds":     {lines: []string{reload, refusal, gaveUp, master, nginx(52, 50, 103.55)}},
		"only the first one succeeds":  {lines: []string{refusal, gaveUp, master, nginx(52, 50, 100.2)}, want: "web.service " + inUse},
		"it has restarted since":       {lines: []string{reload, refusal, gaveUp, nginx(60, 1, 105), nginx(61, 60, 105)}},
		"it is down":                   {lines: []string{reload, refusal, gaveUp}},
		"refused in an earlier deploy": {lines: []string{byNginx(50, 50, inUse), master, oldWorker}, want: "web.service " + inUse},
		"a worker complains":           {lines: []string{byNginx(108, 51, "io_setup() failed"), master, oldWorker}},
		"a test of the settings fails": {lines: []string{byNginx(101, 77, "unknown directive"), master, oldWorker}},
		"a log can't be opened":        {lines: []string{reload, byNginx(101.1, 50, noLog), master, oldWorker}, want: "web.service " + noLog},
		"the same after logrotate":     {lines: []string{byNginx(101.1, 50, noLog), master, oldWorker}},
	} {
		r := read(t, c.lines...)
		refused, isFinal := r.RefusedReloads()
		if got := summary(refused); got != c.want || isFinal == c.isEarly {
			t.Errorf("%s: got %q, and final is %t", name, got, isFinal)
		}
		if notes := r.Emergencies(); notes != nil {
			t.Errorf("%s: nginx gets the note %v", name, notes)
		}
	}
}

func TestEmergenciesOfOtherPrograms(t *testing.T) {
	says := func(second float64, priority, text string) string {
		return logged(second, map[string]string{"_PID": "7", "_SYSTEMD_UNIT": "lb.service", "PRIORITY": priority, "MESSAGE": text})
	}
	reload, empty := bySystemd(101, "lb.service", "reload", "Reloading"), says(102, "0", "backend: no server")
	for name, c := range map[string]struct {
		lines []string
		want  string
	}{
		"by its priority":          {[]string{reload, empty, says(103, "0", "backend: none either")}, "lb.service no server"},
		"by its text":              {[]string{reload, says(102, "6", "[emerg]: oh")}, "lb.service oh"},
		"an ordinary line":         {[]string{reload, says(102, "3", "error: oh")}, ""},
		"without a reload":         {[]string{empty}, ""},
		"before the reload":        {[]string{says(100.5, "0", "backend: no server"), reload}, ""},
		"after an earlier deploy":  {[]string{bySystemd(50, "lb.service", "reload", ""), empty}, ""},
		"another unit's reload":    {[]string{bySystemd(101, "a.service", "reload", ""), empty}, ""},
		"a line that is not text":  {[]string{reload, `{"MESSAGE":[27,91],"PRIORITY":"0"}`}, ""},
		"a name that is no unit's": {[]string{strings.ReplaceAll(reload, "lb", "l b"), strings.ReplaceAll(empty, "lb", "l b")}, ""},
	} {
		r := read(t, c.lines...)
		refused, _ := r.RefusedReloads()
		if got := summary(r.Emergencies()); got != c.want || refused != nil {
			t.Errorf("%s: got %q, and the refusals %v", name, got, refused)
		}
	}
}

func TestStops(t *testing.T) {
	const timeout, left = "State 'stop-sigterm' timed out. Killing.", "Unit process 70 (app) remains running after unit stopped."
	stop := func(second float64, unit, text string) []string {
		return []string{bySystemd(second, unit, "stop", "Stopping"), bySystemd(second+1, unit, "", text)}
	}
	for name, c := range map[string]struct {
		lines        []string
		killed, left string
	}{
		"clean":                     {lines: stop(101, "a.service", "Deactivated successfully.")},
		"too slow":                  {lines: stop(101, "a.service", timeout), killed: "a.service"},
		"its children are too slow": {lines: stop(101, "a.service", "State 'final-sigterm' timed out. Killing."), killed: "a.service"},
		"SIGTERM ends it after all": {lines: stop(101, "a.service", "Stopping timed out. Terminating.")},
		"KillMode=mixed":            {lines: stop(101, "a.service", "Killing process 70 (app) with signal SIGKILL.")},
		"in an earlier deploy":      {lines: stop(50, "a.service", timeout)},
		"at its own time limit":     {lines: stop(101, "a.service", timeout)[1:]},
		"a session":                 {lines: stop(101, "session-1.scope", timeout)},
		"a process is left":         {lines: stop(101, "a.service", left), left: "a.service"},
		"it has ended since":        {lines: stop(101, "a.service", strings.Replace(left, "70", "71", 1))},
		"a login":                   {lines: stop(101, "sshd.service", left)},
		"a container":               {lines: stop(101, "docker.service", left)},
		"a job leaves one":          {lines: stop(101, "a.service", left)[1:]},
	} {
		r := read(t, c.lines...)
		if killed, left := strings.Join(r.Killed(), " "), strings.Join(r.LeftRunning(), " "); killed != c.killed || left != c.left {
			t.Errorf("%s: killed %q, and left %q", name, killed, left)
		}
	}
}

func TestAnIncompleteAnswerIsAnError(t *testing.T) {
	for _, answer := range []string{"", "began 1\n", "began 1\nnow 2 " + stat(9, 8, 2) + "\n", "began 1\nnow 2\nprocesses /proc/1\n"} {
		if _, err := Parse(answer); err == nil {
			t.Errorf("accepted %q", answer)
		}
	}
}
