package probe

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// annHas makes ann's systemd describe these services. A later property replaces an earlier one.
func annHas(services ...string) func(*machine) {
	var records []string
	for _, s := range services {
		records = append(records, strings.ReplaceAll("Result=success NRestarts=0 InvocationID=new FragmentPath=/home/ann/unit "+s, " ", "\n")+"\n")
	}
	return func(h *machine) {
		h.Answer("getent", "passwd -- ann", "[ ! -e /run/no-ldap ] && echo ann:x:1001:100:", "passwd -- bob", "echo bob:x:1002:100:")
		h.Answer("setpriv", "--reuid 1001 --regid 100 --clear-groups -- env -i *", scripttest.Print(records...))
		h.Answer("journalctl", "*_UID=1001 USER_UNIT=loop", "echo Failed with result", "*USER_UNIT=worker", "echo Started", "*USER_UNIT=unlogged", ":")
	}
}

var lingering = tree{
	"/var/lib/systemd/linger/ann": "", "/var/lib/systemd/linger/bob": "", invocation + "user@1001.service": "-> id",
	"/home/ann/unit": "-> /nix/store/unit", "/nix/store/unit": "", "/home/ann/own": "",
}

func TestLingeringUsers(t *testing.T) {
	check(t, "users.sh", example{files: lingering, prepare: annHas("Id=a ActiveState=active", "Id=nixos-activation.service ActiveState=active", "Id=b Result=signal")}, []example{
		{name: "failed", call: "ask_users others", want: "user-failed ~ann/b"},
		{name: "an unknown account", files: tree{"/run/no-ldap": ""}, call: "ask_users others"},
		{name: "started", files: tree{baseline: "", "/run/deploy-ssh/users-before": "~ann/a old\n"}, call: "ask_users started", want: "~ann/a new"},
		{name: "not started", files: tree{baseline: "", "/run/deploy-ssh/users-before": "~ann/a new\n"}, call: "ask_users started"},
		{name: "a note", call: "each_lingering user_services note /dev/null", want: "~ann/a new; ~ann/nixos-activation.service new; ~ann/b"},
		{name: "without a note nobody is asked", call: "ask_users broken", prepare: func(h *machine) { h.Answer("getent") }},
	})
}

func TestWhichServicesOfUsersCount(t *testing.T) {
	const (
		note    = "/run/deploy-ssh/users-before"
		fails   = " Result=exit-code ActiveState=failed"
		noted   = "user-failed ~ann/a"
		counts  = "~ann/a"
		mayHeal = "~ann/a; crashing ~ann/a"
	)
	rebooted := tree{"/nix/store/new": folder, "/run/booted-system": "-> /nix/store/new", "/run/current-system": "-> /nix/store/new",
		"/nix/var/deploy-ssh-reboot": "/nix/store/old /nix/store/new\n~ann/b\n", note: ""}
	startedAt := func(when string) string {
		return "mkdir -p /run/user/1001/systemd/units; cd /run/user/1001/systemd/units; touch -d " + when + " invocation:loop invocation:worker invocation:unlogged\n"
	}
	const ask = "ask_users broken; ask_users crashing | sed 's/^/crashing /'; ask_users others"
	check(t, "users.sh", example{files: merged(lingering, tree{baseline: "x y\n", note: "users\n~ann/a old\n"}), call: startedAt("tomorrow") + ask}, []example{
		{name: "restarted and well", prepare: annHas("Id=a")},
		{name: "restarted and failed", prepare: annHas("Id=a" + fails), want: counts},
		{name: "a new one", prepare: annHas("Id=a" + fails), files: tree{note: "users\n"}, want: counts},
		{name: "made by a generator", prepare: annHas("Id=a FragmentPath=/home/ann/own SourcePath=/home/ann/unit" + fails), want: counts},
		{name: "waits for its restart", prepare: annHas("Id=a Result=exit-code ActiveState=activating"), want: mayHeal},
		{name: "up in a crash loop", prepare: annHas("Id=loop NRestarts=2"), want: "~ann/loop; crashing ~ann/loop"},
		{name: "without a journal", prepare: annHas("Id=unlogged NRestarts=1"), want: "~ann/unlogged; crashing ~ann/unlogged"},
		{name: "has stayed up since", prepare: annHas("Id=loop NRestarts=2"), call: startedAt("yesterday") + ask},
		{name: "a worker", prepare: annHas("Id=worker NRestarts=2")},
		{name: "had failed before", prepare: annHas("Id=a" + fails), files: tree{note: "users\n~ann/a\n"}, want: noted},
		{name: "died without a new start", prepare: annHas("Id=a InvocationID=old" + fails), want: noted},
		{name: "the job of a timer", prepare: annHas("Id=a TriggeredBy=a.timer" + fails), want: noted},
		{name: "part of a desktop", prepare: annHas("Id=a PartOf=graphical-session.target" + fails), want: noted},
		{name: "wanted by one", prepare: annHas("Id=a WantedBy=sway-session.target" + fails), want: noted},
		{name: "written by hand", prepare: annHas("Id=a FragmentPath=/home/ann/own" + fails), want: noted},
		{name: "removed", prepare: annHas("Id=a FragmentPath=" + fails), want: noted},
		{name: "the activation has ended well", prepare: annHas("Id=a" + fails), call: "rm " + baseline + "; " + ask, want: noted},
		{name: "it has changed no user", prepare: annHas("Id=a" + fails), files: tree{note: ""}, want: noted},
		{name: "after our reboot", prepare: annHas("Id=a"+fails, "Id=b"+fails), files: rebooted, want: counts + "; user-failed ~ann/b"},
		{name: "a name that is no unit's", prepare: annHas("Id=a'b NRestarts=1")},
		{name: "a manager without services", prepare: annHas("Id=init.scope ActiveState=active"), call: ask + "; ask_users started"},
		{name: "no answer", prepare: func(h *machine) { annHas()(h); h.StandIn("setpriv", "exit 1") }, want: "inside ~ann unread"},
	})
}
