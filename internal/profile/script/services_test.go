package script

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestServicesOfAHome(t *testing.T) {
	const (
		absent  = scripttest.Absent
		unit    = "/home-files/.config/systemd/user/sync.service"
		linger  = "/var/lib/systemd/linger/ann"
		works   = "Result=success\n"
		fails   = "Result=exit-code\nActiveState=failed\n"
		broken  = "~ann/sync.service\n"
		breaks  = "cp /run/fails /run/state"
		oldHome = "1 /nix/store/a-old\n"
	)
	unchanged := files{"/nix/store/a-old" + unit: "-> /nix/store/unit"}
	retry := files{"/nix/store/a-old" + unit: "-> /nix/store/unit", "/run/state": fails, state + "broken": broken, state + "services": "users\n"}
	for _, c := range []struct {
		name, activation, since, onStart string
		before, after                    files
	}{
		{name: "it works", after: files{state + "5.open": absent, state + "broken": ""}},
		{name: "it fails", activation: breaks, after: files{state + "5.open": oldHome, state + "broken": broken, state + "5.result": "2 0 -\n"}},
		{name: "it had failed before", before: files{"/run/state": fails}, after: files{state + "5.open": absent}},
		{name: "the user doesn't linger", activation: breaks, before: files{linger: absent}, after: files{state + "services": absent}},
		{name: "no service changes", before: unchanged, after: files{state + "services": absent}},
		{name: "a second try", since: "1 /nix/store/a-old", before: retry, onStart: ":", after: files{state + "5.open": oldHome, state + "broken": broken}},
		{name: "it is no longer wanted", since: "1 /nix/store/a-old", before: retry, onStart: breaks,
			activation: ": >/run/wanted-by; echo Result=success >/run/state", after: files{state + "5.open": absent}},
		{name: "its failure was only cleared", since: "1 /nix/store/a-old", before: retry, onStart: breaks,
			activation: "echo Result=success >/run/state", after: files{state + "broken": broken}},
		{name: "after a repair", since: "1 /nix/store/a-old", before: retry, onStart: "echo Result=success >/run/state", after: files{state + "5.open": absent}},
	} {
		scripttest.Each(t, c.name, func(t *testing.T, h *scripttest.Host) {
			h.Put(files{link: "-> app-1-link", link + "-1-link": "-> /nix/store/a-old", state + "history": "", linger: "", "/run/wanted-by": "default.target", "/run/state": works, "/run/fails": fails,
				"/nix/store/b-new/gen-version": "1", "/nix/store/b-new" + unit: "-> /nix/store/unit", "/nix/store/unit": "",
				"/home/user/.local/state/home-manager/gcroots/current-home": "-> /nix/store/a-old"})
			h.StandIn("getent", `echo "ann:x:$(id -u):$(id -g)::$HOME:sh"`)
			h.StandIn("/nix/store/b-new/activate", "echo x >>/run/starts\n"+c.activation)
			h.Answer("nix-env", "* --set *", `ln -s "$4" "$2-2-link"; ln -sfn app-2-link "$2"`)
			h.Answer("systemctl", "--user -P WantedBy,RequiredBy show *", "cat /run/wanted-by", "--user * show *", `printf '%s\n' Id=sync.service FragmentPath=/nix/store/unit "InvocationID=$(cat /run/starts)"; cat /run/state`,
				"--user reset-failed -- sync.service", ":", "--user start -- sync.service", c.onStart)
			h.Put(c.before)
			vars := inputs(shell.Vars{"kind": "home-manager", "activation": "", "since": c.since, "settle": 3})
			h.Output(askFunction() + shell.Words("ask_profile", "app", "ann", shell.Assign(vars), "supervise"))
			h.Expect(c.after)
		})
	}
}
