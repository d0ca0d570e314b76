package script

import (
	"maps"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

type files = scripttest.Files

const (
	link  = "/home/user/app"
	state = "/home/user/.deploy-ssh/app/"
)

// inputs are those of run 5, which brings the package b-new.
func inputs(changes shell.Vars) shell.Vars {
	vars := shell.Vars{
		"name": "app", "kind": "custom", "link": link, "activation": `"$PROFILE/activate"`, "login": "ann", "history": false,
		"wanted": "/nix/store/b-new", "package": "/nix/store/b-new", "chosen": 0, "id": "d1", "number": 5, "seen": 0, "seconds": 60,
		"stamp": "ann", "record": "", "change": "{}", "open": false, "since": "", "backup": "", "going_back": goingBack,
	}
	maps.Copy(vars, changes)
	return vars
}

func TestScripts(t *testing.T) {
	tooltest.CheckScript(t, "profile", scripts.Program("profile.sh", inputs(nil)).String())
	tooltest.CheckScript(t, "ask", scripts.Program("ask.sh", shell.Vars{"profile_script": ""}).Call("ask_profile", "home", "ann", "", "read").String())
}

func TestVerbs(t *testing.T) {
	const absent = scripttest.Absent
	const running = "/home/user/.local/state/home-manager/gcroots/current-home"
	home := shell.Vars{"kind": "home-manager", "activation": ""}
	for _, c := range []struct {
		name, verb    string
		vars          shell.Vars
		before, after files
		// activation is that of the new package.
		activation  string
		calls, says string
	}{
		{name: "an activation", verb: "supervise", calls: "b-new", before: files{state + "2.run": "", state + "3.run": "", state + "stamp.z": ""},
			after: files{state + "5.result": "2 0 -\n", state + "history": "test 1 {}\nboot 2 {}\n", state + "stamp.b": "ann\n", state + "script.b": `"$PROFILE/activate".`,
				state + "5.open": absent, state + "2.run": absent, state + "3.run": "", state + "stamp.z": absent}},
		{name: "steps follow", verb: "supervise", vars: shell.Vars{"open": true}, calls: "b-new", after: files{state + "5.open": "1 /nix/store/a-old\n"}},
		{name: "a failure is rolled back", verb: "supervise", vars: shell.Vars{"open": true}, activation: "exit 3", calls: "b-new, a-old as before",
			before: files{state + "script.a": `"$PROFILE/activate" as before.`},
			after:  files{state + "5.result": "1 3 0\n", link: "-> app-1-link", link + "-2-link": absent, state + "5.open": absent, state + "history": "test 1 {}\n"}},
		{name: "a first activation is late", verb: "supervise", before: files{link: absent}, activation: "exit 124", calls: "b-new",
			after: files{state + "5.result": "0 late removed\n", link: absent}},
		{name: "another deploy has the number", verb: "supervise", before: files{state + "5.run": "d2"}, after: files{state + "5.run": "d2", state + "5.result": absent}},
		{name: "a home", verb: "supervise", vars: home, before: files{"/nix/store/b-new/gen-version": "1"}, calls: "b-new --driver-version 1", after: files{link: "-> app-2-link"}},
		{name: "the rollback of a home cleans up after the failed generation", verb: "supervise", vars: home, activation: "exit 1",
			before: files{"/nix/store/b-new/gen-version": "1", running: "-> /nix/store/a-old"},
			calls:  "b-new --driver-version 1, a-old", after: files{link: "-> app-1-link", running: "-> /nix/store/b-new"}},
		{name: "a run was cut off", verb: "read", before: files{state + "9.run": "", state + "10.run": "d0 5000000 x pkg\n", state + "stamp.a": "bob"},
			says: "run 10 cut d0 pkg\nprocess 5000000\nlink " + link + "\nholds 1 /nix/store/a-old\nstamp bob\nread yes\n"},
		{name: "the default link", verb: "read", vars: shell.Vars{"link": ""}, says: "link /home/user/.local/state/nix/profiles/app\n"},
		{name: "a changed script", verb: "read", vars: shell.Vars{"wanted": "/nix/store/a-old"}, before: files{state + "script.a": "other."}, says: "other-script yes"},
		{name: "the last change and its watch", verb: "read", vars: shell.Vars{"wanted": "B"}, before: files{state + "history": "test B\nboot B\nkept B \"watch\":\nkept B\nboot A\n"},
			says: "a-old\nchange boot B\nchange kept B \"watch\":\nread yes"},
		{name: "the rest of a log", verb: "follow", vars: shell.Vars{"seen": 1}, says: "run 5 ended d1 pkg\nprocess 5000000\nresult 2 0 -\nlog two\nlink",
			before: files{state + "5.run": "d1 5000000 x pkg\n", state + "5.result": "2 0 -\n", state + "5.log": "one\ntwo\nthr"}},
		{name: "the steps have succeeded", verb: "accept", before: files{state + "5.open": ""}, after: files{state + "5.open": absent}},
		{name: "a rollback has a record of its own", verb: "supervise", vars: shell.Vars{"package": "/nix/store/a-old", "chosen": 1}, calls: "a-old",
			before: files{state + "stamp.a": "bob\n"}, after: files{state + "stamp.a": "bob\n", state + "stamp.back.a": "ann\n"}},
		{name: "which a probe reads", verb: "read", before: files{state + "stamp.back.a": "ann\n"}, says: "rollback ann\n"},
		{name: "and the next deploy ends", verb: "supervise", calls: "b-new", before: files{state + "stamp.back.a": ""}, after: files{state + "stamp.back.a": absent}},
		{name: "a match", verb: "match", vars: shell.Vars{"record": "rolled-back"}, before: files{state + "stamp.b": "bob\n", state + "stamp.back.b": "eve\n"},
			after: files{state + "stamp.b": "bob\n", state + "stamp.back.b": "eve\tann\n"}},
		{name: "a kept generation", verb: "keep", after: files{state + "history": "kept 1 {}\n"}},
	} {
		scripttest.Each(t, c.name, func(t *testing.T, h *scripttest.Host) {
			h.Put(files{link: "-> app-1-link", link + "-1-link": "-> /nix/store/a-old", state + "history": ""})
			h.StandIn("getent", `echo "ann:x:$(id -u):$(id -g)::$HOME:sh"`)
			h.StandIn("/nix/store/a-old/activate", "")
			h.StandIn("/nix/store/b-new/activate", c.activation)
			h.Answer("nix-env", "* --set *", `ln -s "$4" "$2-2-link"; ln -sfn app-2-link "$2"`, "* --switch-generation *", `ln -sfn "app-$4-link" "$2"`)
			h.Put(c.before)

			output := h.Output(askFunction() + shell.Words("ask_profile", "app", "ann", shell.Assign(inputs(c.vars)), c.verb))
			if !strings.Contains(strings.ReplaceAll(output, "of-profile ", ""), c.says) {
				t.Errorf("expected %q in:\n%s", c.says, output)
			}
			calls := strings.NewReplacer("/nix/store/", "", "/activate", "").Replace(strings.Join(h.Calls("/nix/store/"), ", "))
			if calls != c.calls {
				t.Errorf("expected the activations %q, got %q\n%s%s", c.calls, calls, output, h.Read(state+"5.log"))
			}
			h.Expect(c.after)
		})
	}
}
