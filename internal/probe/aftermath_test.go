package probe

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/journal"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestJournalNews(t *testing.T) {
	const news = "journal-news yes"
	check(t, "journalnews.sh", example{files: tree{"/run/test.began": "", "/run/test.before": ""}, call: "say_journal_news /run/test"}, []example{
		{name: "an ordinary switch", prepare: withJournal("PRIORITY=6\nUNIT=a.service\nJOB_TYPE=start\n\n")},
		{name: "a reload", prepare: withNginx("web.service", "n/a", reloads("a.service", "a.service")), want: "reloaded a.service"},
		{name: "that of nginx", prepare: withNginx("web.service", "n/a", reloads("web.service")), want: "reloaded web.service; " + news},
		{name: "which only systemd knows", prepare: withNginx("web.service", "Sat 2027-01-09", ""), want: news},
		{name: "nginx in a container", prepare: withNginx("container@a.service/payload/system.slice/web.service", "", reloads("web.service")), want: "reloaded web.service"},
		{name: "nginx", prepare: withJournal("MESSAGE=2027/01/08 [emerg] 5#5: no"), want: news},
		{name: "syslog", prepare: withJournal("PRIORITY=0\nMESSAGE=no server"), want: news},
		{name: "killed", prepare: withJournal("MESSAGE=a.service: State stop-sigterm timed out. Killing."), want: news},
		{name: "left", prepare: withJournal("MESSAGE=a.service: Unit process 7 (a) remains running after unit stopped."), want: news},
		{name: "no journal"},
		{name: "it was rotated", prepare: withArchivedJournal("2999-01-01"), want: news},
		{name: "it was rotated long ago", prepare: withArchivedJournal("2001-01-01")},
	})
}

func reloads(units ...string) (export string) {
	for _, unit := range units {
		export += "JOB_TYPE=reload\nUNIT=" + unit + "\n\n"
	}
	return export
}

// withNginx has one process of nginx in a cgroup, and the time of its last reload.
func withNginx(cgroup, reloaded, export string) func(*machine) {
	return func(h *machine) {
		withJournal(export)(h)
		h.Put(tree{"/proc/5/comm": "nginx\n", "/proc/5/cgroup": "0::/system.slice/" + cgroup + "\n"})
		h.Answer("systemctl", "* show -- web.service", scripttest.Print("ExecReload={ start_time=["+reloaded+"] }"))
	}
}

func withArchivedJournal(date string) func(*machine) {
	return func(h *machine) {
		h.Write("/var/log/journal/id/system@1.journal", "")
		h.Output("touch -d " + date + " /var/log/journal/id/system@1.journal")
	}
}

func TestJournalOfADeploy(t *testing.T) {
	const (
		stopping = `{"__REALTIME_TIMESTAMP":"9000000000000000","_PID":"1","UNIT":"a.service","JOB_TYPE":"stop"}`
		killing  = `{"__REALTIME_TIMESTAMP":"9000000000000001","_PID":"1","UNIT":"a.service","MESSAGE":"Stopping timed out. Killing."}`
	)
	for name, c := range map[string]struct {
		script  string
		queries int
	}{
		"an activation": {JournalOfActivation("new", nil), 1},
		"a retry":       {JournalOfActivation("new", []string{"old", "gone"}), 2},
		"our restarts":  {RecentJournal(time.Minute), 1},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *machine) {
			h.Remove("/proc/self")
			h.Put(tree{
				"/run/deploy-ssh/new/test.began": "", "/run/deploy-ssh/old/test.began": "",
				"/proc/self/stat": "9 (cat)" + strings.Repeat(" 0", 20) + "\n", "/proc/5/stat": "5 (nginx) S 1\n", "/proc/6/stat": "6 (sshd) S 1\n",
				"/proc/5/comm": "nginx\n", "/proc/5/cgroup": "0::/system.slice/web.service\n", "/proc/6/comm": "sshd\n",
				"/etc/systemd/system/web.service": "[Service]\n", "/etc/systemd/system/masked.service": "",
			})
			h.Answer("systemctl", "* show -- web.service", "echo Id=web.service")
			h.StandIn("date", "case $1 in *%[0-9]N*) exit 1 ;; esac; echo 2000") // uutils 0.0.30 knows no width for %N
			h.Answer("journalctl", "--sync", ":", "*--since=@* JOB_TYPE=reload", ":", "*--since=@*=stdout", scripttest.Print(killing, `{"_PID":"7","MESSAGE":"a visitor"}`, stopping))
			answer := h.Output(c.script)
			reading, err := journal.Parse(answer)
			if err != nil || len(reading.Killed()) != 1 || strings.Count(answer, killing) != c.queries {
				t.Errorf("%v in %s", err, answer)
			}
			for part, isDue := range map[string]bool{
				"visitor": false, "sshd": false, "masked": false, "nginx web.service 5 (nginx)": true, "shown Id=web.service": true, "has web.service": true,
			} {
				if strings.Contains(answer, part) != isDue {
					t.Errorf("expected %q: %t, in %s", part, isDue, answer)
				}
			}
		})
	}
}

func TestTimerJobsAreDescribed(t *testing.T) {
	for started, want := range map[string]string{"a.service": "Id=a.service\n", "": ""} {
		scripttest.Each(t, "timers of "+started, func(t *testing.T, h *machine) {
			h.Answer("systemctl", "-P Unit show *.timer", "echo "+started, "--property=* show -- a.service", "echo Id=a.service")
			if got := h.Output(TimerJobs()); got != want {
				t.Errorf("got %q", got)
			}
		})
	}
}
