package probe

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/scripttest"
)

func TestWhichServicesNameASecret(t *testing.T) {
	const token, folder = "/run/deploy-ssh-secrets/token", "/nix/store/old/etc/systemd/system"
	const required, optional = "required " + token + " a.service", "optional " + token + " a.service"
	file := func(path, text string) tree { return tree{path: strings.ReplaceAll(text, "TOKEN", token) + "\n"} }
	service := func(text string) tree { return file(folder+"/a.service", text) }
	script := func(text string) tree {
		return merged(service("ExecStart=/nix/store/x-unit-script-a/start "), file("/nix/store/x-unit-script-a/start", text))
	}
	check(t, "secretusers.sh", example{call: "secret_users " + folder + " /var/key"}, []example{
		{name: "no units"},
		{name: "a credential", files: service("LoadCredential=t:TOKEN"), want: required},
		{name: "one with a default", files: service("LoadCredential=t:TOKEN\nSetCredential=t:none"), want: optional},
		{name: "a drop-in", files: file(folder+"/a.service.d/overrides.conf", `Environment="FILE=TOKEN"`), want: required},
		{name: "prefixes", files: service("EnvironmentFile=-TOKEN\nExecStartPre=-cat TOKEN\nConditionPathExists=!TOKEN"), want: optional},
		{name: "a script", files: script("x=$(<TOKEN)"), want: required},
		{name: "one that looks first", files: script("if [ -f TOKEN ]; then\ncat TOKEN\nfi"), want: optional},
		{name: "a short test", files: script("[ -f TOKEN ] && . TOKEN"), want: optional},
		{name: "an ignored failure", files: script("cat TOKEN || true"), want: optional},
		{name: "a key", files: service("ExecStart=a --key=/var/key"), want: "required /var/key a.service"},
		{name: "other paths and texts", files: service("# TOKEN\nDescription=TOKEN\nExecStart=a /var/key.pub /mnt/var/key TOKEN-%i")},
	})

	wanted := func(unit, by string) tree { return tree{folder + "/" + by + ".wants/" + unit: "-> ../" + unit} }
	job := service("EnvironmentFile=TOKEN")
	target := merged(job, wanted("a.service", "multi-user.target"))
	needed := merged(job, file(folder+"/b.service", "Requires=c.service a.service"))
	stopped := units{"a.service": scripttest.Inactive, "b.service": scripttest.Inactive, "b.target": scripttest.Inactive}
	both := merged(target, tree{"/run/current-system": "-> /nix/store/old"})
	kept := tree{"/run/deploy-ssh-secrets/.old/text/token": "", "/run/deploy-ssh-secrets/.old/system": "/nix/store/old\n"}
	use := func(state string) string { return "secret-use " + state + " " + token + " a.service" }
	check(t, "secretusers.sh", example{call: "say_secret_uses /nix/store/old ''"}, []example{
		{name: "present", files: merged(target, tree{token: ""}), want: use("present")},
		{name: "kept", files: merged(target, kept), want: use("present")},
		{name: "missing", files: target, want: use("missing")},
		{name: "its service still runs", files: both, units: units{"a.service": ""}, want: use("missing")},
		{name: "it is down", files: both, units: units{"a.service": scripttest.Failed}, want: use("awaited")},
		{name: "a nightly job", files: merged(job, wanted("a.timer", "multi-user.target")), units: stopped, want: use("missing") + " idle"},
		{name: "an inactive target wants it", files: merged(job, wanted("a.service", "b.target")), units: stopped, want: use("missing") + " idle"},
		{name: "jobs need each other", files: merged(needed, wanted("b.service", "a.service")), units: stopped, want: use("missing") + " idle"},
		{name: "a daemon needs it", files: merged(needed, wanted("b.service", "multi-user.target")), units: stopped, want: use("missing")},
		{name: "it would be restarted", files: job, units: units{"a.service": ""}, want: use("missing")},
		{name: "declared", call: "say_secret_uses /nix/store/old /var/key", want: "missing-secret /var/key"},
	})
	check(t, "askmissing.sh", example{call: "secret_files='/var/key " + token + "'; say_missing_secrets"}, []example{
		{name: "one of two is missing", files: tree{token: ""}, want: "missing-secret /var/key"},
	})
}
