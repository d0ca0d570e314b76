package probe

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

const switchLock = "/run/nixos/switch-to-configuration.lock"

// lockedBy makes the kernel list the switch's lock for a process, unless pid is 0. With flags, process 70 has the file open.
func lockedBy(pid int, flags string) func(*machine) {
	return func(h *machine) {
		var stat unix.Stat_t
		if err := unix.Stat(h.Path(switchLock), &stat); err != nil {
			panic(err)
		}
		file := fmt.Sprintf("%02x:%02x:%d", unix.Major(stat.Dev), unix.Minor(stat.Dev), stat.Ino)
		ours := fmt.Sprintf("3: FLOCK  ADVISORY  WRITE %d %s 0 EOF\n", pid, file)
		locks := "1: POSIX  ADVISORY  WRITE 5 " + file + " 0 EOF\n2: FLOCK  ADVISORY  WRITE 6 " + file + "1 0 EOF\n"
		if pid != 0 {
			locks += ours
		}
		h.Write("/proc/locks", locks)
		if flags != "" {
			h.Put(tree{"/proc/70/fd/3": "-> " + switchLock, "/proc/70/fdinfo/3": "pos:\t0\nflags:\t" + flags + "\nmnt_id:\t1\nlock:\t" + ours})
		}
		h.Answer("stat", "-c %y /proc/70", "echo noon.123", "*", `original "$@"`)
	}
}

func TestWhoIsSwitching(t *testing.T) {
	const (
		writing, reading = "02100001", "02100000"
		holder           = `pid 70 ("switch test"), since noon`
		heir             = `pid 70 ("switch test"), which inherited it from a process that has ended`
	)
	list := tree{"/run/nixos/restart-list": "a.service\n"}
	check(t, "switches.sh", example{
		files: tree{switchLock: "", "/proc/70/cmdline": "switch\x00test\x00", "/proc/71/cmdline": "", "/proc/1/fd": folder},
		units: units{},
		call:  "switching || echo free",
	}, []example{
		{name: "no switch since the boot", files: tree{switchLock: absent}, want: "free"},
		{name: "only other locks", prepare: lockedBy(0, ""), want: "free"},
		{name: "held", prepare: lockedBy(70, writing), want: holder},
		{name: "inherited", prepare: lockedBy(71, writing), want: heir},
		{name: "inherited in a container", prepare: lockedBy(0, writing), want: heir},
		{name: "by a process that we can't see", prepare: lockedBy(71, ""), want: "a process that has ended (pid 71)"},
		{name: "a hostile command line", files: tree{"/proc/70/cmdline": "a\"b\nc" + strings.Repeat(".", 200)}, call: "command_of 70", want: `"a b c` + strings.Repeat(".", 75) + `"`},
		{name: "a switch begins", prepare: lockedBy(70, writing), call: "switches", want: "lock-holder " + holder},
		{name: "a running switch has lists", files: list, prepare: lockedBy(70, writing), call: "switches", want: "lock-holder " + holder},
		{name: "a reader doesn't hide them", files: list, prepare: lockedBy(70, reading), call: "switches", want: "lock-holder " + holder + "; list restart-list"},
		{name: "without root", files: merged(list, tree{"/proc/1/fd": absent}), prepare: lockedBy(70, ""), call: "switches", want: "lock-holder " + holder},
		{name: "an interrupted switch", files: tree{"/run/nixos/start-list": "a\n", "/run/nixos/restart-list": "", "/run/nixos/reload-list": "b\n"},
			prepare: func(h *machine) { h.SetJobs("4 a start running") }, call: "switches", want: "list start-list; list reload-list; switch-job start of a"},
		{name: "each list shows that", want: "start; restart; reload", call: `for list in start restart reload other; do
			echo a >/run/nixos/$list-list; switch_is_unfinished && echo $list; : >/run/nixos/$list-list; done`},
		{name: "its jobs", files: list, units: units{"web": "WantedBy=a.target", "backup": ""}, call: "switch_jobs running", want: "1 start a.service; 2 start web; 4 stop old",
			prepare: func(h *machine) {
				h.SetJobs("1 a.service start running", "2 web start running", "3 backup start running", "4 old stop running", "5 b stop waiting", "6 deploy-ssh-x stop running")
			}},
		{name: "unknown jobs", prepare: withoutSystemd, call: "switch_jobs running || echo unknown", want: "unknown"},
	})
}
