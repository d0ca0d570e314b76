package journal

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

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

func nginx(pid, parent int, second float64) string {
	return "nginx web.service " + stat(pid, parent, second)
}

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

// shown is what systemd says about web.service. Its last reload began at a second, or never for 0.
func shown(mainPID int, result, command string, second int64) string {
	began := "n/a"
	if second > 0 {
		began = time.Unix(second, 0).UTC().Format("Mon 2006-01-02 15:04:05.000000 UTC")
	}
	return fmt.Sprintf("shown MainPID=%d\nshown ReloadResult=%s\nshown ExecReload={ argv[]=%s ; start_time=[%s] }\nshown Id=web.service", mainPID, result, command, began)
}

func TestRefusedReloads(t *testing.T) {
	const inUse = "bind() to 127.0.0.1:80 failed (98: Address already in use)"
	const noLog = `open() "/var/log/a" failed (13: Permission denied)`
	const silent, hup = "web.service ", "kill -HUP $MAINPID"
	master, oldWorker := nginx(50, 1, 5), nginx(51, 50, 5)
	reloadAt := func(second float64) string { return bySystemd(second, "web.service", "reload", "Reloading") }
	reload := reloadAt(101)
	ended := logged(104, map[string]string{"_PID": "1", "UNIT": "web.service", "JOB_TYPE": "reload", "JOB_RESULT": "done"})
	stampedLate := logged(106, map[string]string{"_PID": "1", "UNIT": "web.service", "JOB_TYPE": "reload", "_SOURCE_REALTIME_TIMESTAMP": "101000000"})
	refusal, gaveUp := byNginx(101.1, 50, inUse), byNginx(103.6, 50, "still could not bind()")
	for name, c := range map[string]struct {
		lines   []string
		unit    string
		want    string
		isEarly bool
	}{
		"a good reload":                {lines: []string{reload, ended, master, oldWorker, nginx(52, 50, 101.1)}},
		"journald is slow":             {lines: []string{stampedLate, master, nginx(52, 50, 101.1)}},
		"no reload":                    {lines: []string{master, oldWorker}},
		"one from before the deploy":   {lines: []string{ended, master, oldWorker}, unit: shown(50, "success", hup, 99)},
		"it logs to a file":            {lines: []string{reload, master, oldWorker}, want: silent, isEarly: true},
		"and has had its time":         {lines: []string{reloadAt(79), master, oldWorker}, want: silent},
		"the journal has nothing":      {lines: []string{master, oldWorker}, unit: shown(50, "success", hup, 101), want: silent, isEarly: true},
		"the reload itself has failed": {lines: []string{reload, master, oldWorker}, unit: shown(50, "exit-code", hup, 101)},
		"it reloads another program":   {lines: []string{reload, master, oldWorker}, unit: shown(49, "success", hup, 101)},
		"a script has started nginx":   {lines: []string{reload, master, oldWorker}, unit: shown(49, "success", "nginx -s reload", 101), want: silent, isEarly: true},
		"it has no master":             {lines: []string{reload, master}},
		"an address is in use":         {lines: []string{reload, refusal, gaveUp, master, oldWorker}, want: "web.service " + inUse},
		"it still tries":               {lines: []string{reload, refusal, master, oldWorker}, want: "web.service " + inUse, isEarly: true},
		"it gets the address later":    {lines: []string{reload, refusal, master, oldWorker, nginx(52, 50, 101.6)}},
		"a helper sends the signal":    {lines: []string{byNginx(101, 50, "zone changed"), master, oldWorker}, want: "web.service zone changed"},
		"a second reload succeeds":     {lines: []string{reload, refusal, gaveUp, reloadAt(105), master, nginx(52, 50, 105.1)}},
		"or is still being read":       {lines: []string{reload, refusal, gaveUp, reloadAt(109), master, oldWorker}, want: silent, isEarly: true},
		"only the first one succeeds":  {lines: []string{reloadAt(100.1), reload, refusal, gaveUp, master, nginx(52, 50, 100.2)}, want: "web.service " + inUse},
		"it has restarted since":       {lines: []string{reload, refusal, gaveUp, nginx(60, 1, 105), nginx(61, 60, 105)}, unit: shown(60, "success", hup, 0)},
		"it is down":                   {lines: []string{reload, refusal, gaveUp}},
		"refused in an earlier deploy": {lines: []string{reloadAt(50), byNginx(50.1, 50, inUse), master, oldWorker}, want: "web.service " + inUse},
		"a worker complains":           {lines: []string{byNginx(108, 51, "io_setup() failed"), master, oldWorker}},
		"a test of the settings fails": {lines: []string{byNginx(101, 77, "unknown directive"), master, oldWorker}},
		"a log can't be opened":        {lines: []string{reload, byNginx(101.1, 50, noLog), master, oldWorker}, want: "web.service " + noLog},
		"the same after logrotate":     {lines: []string{byNginx(101.1, 50, noLog), master, oldWorker}},
		"which follows a good reload":  {lines: []string{reload, byNginx(105, 50, noLog), master, nginx(52, 50, 101.1)}},
	} {
		r := read(t, append(c.lines, cmp.Or(c.unit, shown(50, "success", hup, 0)))...)
		refused, isFinal := r.RefusedReloads()
		if got := summary(refused); got != c.want || isFinal == c.isEarly {
			t.Errorf("%s: got %q, and final is %t", name, got, isFinal)
		}
		if notes := r.Emergencies(); notes != nil {
			t.Errorf("%s: nginx gets the note %v", name, notes)
		}
	}
}

func TestReloadedNamesThoseOfThisDeploy(t *testing.T) {
	r := read(t, bySystemd(50, "old.service", "reload", ""), bySystemd(101, "a.service", "reload", ""), bySystemd(102, "b.service", "restart", ""),
		nginx(50, 1, 5), shown(50, "success", "kill", 103))
	if got := strings.Join(r.Reloaded(), " "); got != "a.service web.service" {
		t.Errorf("got %q", got)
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
		"clean":                      {lines: stop(101, "a.service", "Deactivated successfully.")},
		"too slow":                   {lines: stop(101, "a.service", timeout), killed: "a.service"},
		"its children are too slow":  {lines: stop(101, "a.service", "State 'final-sigterm' timed out. Killing."), killed: "a.service"},
		"SIGTERM ends it after all":  {lines: stop(101, "a.service", "Stopping timed out. Terminating.")},
		"KillMode=mixed":             {lines: stop(101, "a.service", "Killing process 70 (app) with signal SIGKILL.")},
		"in an earlier deploy":       {lines: stop(50, "a.service", timeout)},
		"at its own time limit":      {lines: stop(101, "a.service", timeout)[1:]},
		"a session":                  {lines: stop(101, "session-1.scope", timeout)},
		"a process is left":          {lines: stop(101, "a.service", left), left: "a.service"},
		"it has ended since":         {lines: stop(101, "a.service", strings.Replace(left, "70", "71", 1))},
		"a login":                    {lines: append(stop(101, "sshd.service", left), "has sshd.service")},
		"a container":                {lines: append(stop(101, "docker.service", left), "has docker.service")},
		"an instance":                {lines: append(stop(101, "ci-runner@a.service", left), "has ci-runner@.service")},
		"the deploy has removed k3s": {lines: append(stop(101, "k3s.service", left), "has docker.service"), left: "k3s.service"},
		"a job leaves one":           {lines: stop(101, "a.service", left)[1:]},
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
