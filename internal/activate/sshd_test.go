package activate

import "testing"

func TestCheckOfSSHD(t *testing.T) {
	const (
		sshd   = "/run/ssh/sshd"
		key    = "/etc/ssh/key"
		note   = "/run/deploy-ssh/broke-sshd"
		broken = "sshd-broken too open\n"
		fault  = "sshd-fault too open\n"
	)
	healthy := files{
		"/run/systemd/units/invocation:sshd.service": "-> 1", unitFiles + "sshd.service": "ExecStart=" + sshd + " -D\n",
		ourDir + "sshd.before": "\n", ourDir + "back.sh": "", key: "secret",
	}
	brokenBefore := with(healthy, files{ourDir + "sshd.before": "too open\n"})
	starts := tools{sshd: ""}
	fails := tools{sshd: "echo too open; exit 1"}
	needsMode := tools{sshd: `[ "$(stat -c %a ` + key + `)" = 600 ] || { echo too open; exit 1; }`}
	opensKey := "chmod 600 " + key + "; stat -c '%u:%g %f %n' " + key + " >" + ourDir + "before.files; chmod 644 " + key
	script := func(r Run) string {
		return Scripts.Program("switching/sshd.sh", runInputs(r, "test")).Call("check_sshd").Call("say_sshd", "test").String()
	}
	repaired := files{note: newSystem + " too open\n"}
	stays := files{ourDir + "decided": absent}
	runCases(t, only(script), []scriptCase{
		{name: "it can start", before: healthy, tools: starts, omits: lines{"sshd-"}, after: stays},
		{name: "another server", before: with(healthy, files{ourDir + "sshd.before": absent}), tools: fails, omits: lines{"sshd-"}},
		{name: "the noted mode helps", before: healthy, prelude: opensKey + "; touch -h -d @1 /run/systemd/units/invocation:sshd.service; touch -d @2 /run/sshd.pid", tools: needsMode,
			says: lines{broken + "sshd-restored " + key}, omits: lines{fault}, after: with(stays, repaired)},
		{name: "but sshd has started without the key", before: healthy, prelude: opensKey + "; touch -d @1 " + ourDir + "sshd.before", tools: needsMode,
			actions: lines{"try-restart sshd.service"}, after: with(stays, repaired)},
		{name: "or was reloaded without it", before: healthy, tools: needsMode,
			prelude: opensKey + "; touch -h -d @1 /run/systemd/units/invocation:sshd.service; touch /run/sshd.pid",
			actions: lines{"try-restart sshd.service"}, after: with(stays, repaired)},
		{name: "nothing helps", before: healthy, tools: fails, says: lines{broken + fault}, after: files{ourDir + "decided": "-> back", note: ""}},
		{name: "and no timer runs", before: with(healthy, files{ourDir + "back.sh": absent}), tools: fails, says: lines{broken + fault}, after: stays},
		{name: "it couldn't before", before: brokenBefore, tools: fails, says: lines{fault}, omits: lines{broken}, after: stays},
		{name: "because of a failed deploy", before: with(brokenBefore, files{note: ""}), tools: fails, says: lines{broken}},
		{name: "which doesn't hold up a rollback", run: func(r *Run) { r.Rollback = true }, before: with(brokenBefore, files{note: ""}), tools: fails,
			says: lines{fault}, omits: lines{broken}, after: stays},
		{name: "a retry on the repaired host", run: func(r *Run) { r.Running = newSystem }, before: with(healthy, repaired), tools: starts, says: lines{broken}},
		{name: "somebody has switched back from the system that broke it", run: func(r *Run) { r.Running = newSystem },
			before: with(healthy, files{note: oldSystem + " too open\n"}), tools: starts, omits: lines{"sshd-"}, after: files{note: absent}},
		{name: "a fix", before: with(healthy, files{note: oldSystem + " too open\n", ourDir + "before.files": "x"}), tools: starts, omits: lines{"sshd-"},
			actions: lines{"try-restart systemd-tmpfiles-resetup.service"}, after: files{note: absent}},
		{name: "a second session", before: with(healthy, files{ourDir + "sshd": broken}), tools: starts, says: lines{broken}},
	})
}

// The stand-in loads a key that has content, and starts either way.
func TestLostHostKey(t *testing.T) {
	const (
		sshd   = "/run/ssh/sshd"
		key    = "/etc/ssh/key"
		note   = "/run/deploy-ssh/broke-sshd"
		keys   = "/run/deploy-ssh/sshd-keys"
		unread = "Unable to load host key: " + key
	)
	healthy := files{
		"/run/systemd/units/invocation:sshd.service": "-> 1", unitFiles + "sshd.service": "ExecStart=" + sshd + " -D\n",
		ourDir + "back.sh": "", key: "secret", "/etc/ssh/next": "",
	}
	lost := with(healthy, files{key: "", keys: key + "\n"})
	starts := tools{sshd: "[ -s " + key + " ] || echo " + unread + "; echo hostkey " + key}
	script := func(r Run) string {
		activation := "cat /etc/ssh/next >" + key
		return Scripts.Program("switching/sshd.sh", runInputs(r, "test")).String() +
			"\nfresh=0; is_served_by_sshd() { :; }; note_sshd; " + activation + "; check_sshd; say_sshd test"
	}
	runCases(t, only(script), []scriptCase{
		{name: "this deploy loses it", before: healthy, tools: starts, says: lines{"sshd-broken " + unread},
			after: files{ourDir + "decided": "-> back", keys: " " + key + "\n"}},
		{name: "it never loaded", before: with(healthy, files{key: ""}), tools: starts, omits: lines{"sshd-"}},
		{name: "a retry", before: with(lost, files{note: ""}), tools: starts, says: lines{"sshd-broken " + unread}},
		{name: "a later deploy", before: lost, tools: starts, says: lines{"sshd-fault " + unread}, omits: lines{"sshd-broken"}},
		{name: "one that breaks sshd altogether", before: with(lost, files{"/etc/ssh/next": "bad"}), says: lines{"sshd-broken bad setting"},
			tools: tools{sshd: "[ ! -s " + key + " ] || { echo bad setting; exit 1; }; " + starts[sshd]}},
		{name: "a key that has become too short", before: healthy, says: lines{"sshd-broken main: Host key"},
			tools: tools{sshd: "[ -s " + key + " ] || echo main: Host key " + key + ": Invalid key length; echo hostkey " + key}},
		{name: "a fix", before: with(lost, files{note: "", "/etc/ssh/next": "secret"}), tools: starts, omits: lines{"sshd-"}, after: files{note: absent, keys: absent}},
	})
}
