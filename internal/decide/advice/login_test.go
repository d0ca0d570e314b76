package advice

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func refusedLogin(why cause.Cause, flags ...string) Advice {
	call := Call{Verb: "apply", Reaches: true, Repeats: true, Retries: true}
	for _, flag := range flags {
		words := strings.Fields("--" + flag)
		call.Flags = append(call.Flags, Flag{Name: words[0][2:], Words: words})
	}
	return For(Case{Decision: verdict.Decision{Verdict: verdict.LoginRefused, Cause: why}, Node: "web", Call: call})
}

func TestTheFirstCommandLogsInAsTheConfiguredUser(t *testing.T) {
	for given, want := range map[string]string{
		"all":                          "--target-host ann@web.lan --sudo",
		"sudo":                         "--target-host ann@web.lan --sudo",
		"goal test":                    "--goal test --on web --target-host ann@web.lan --sudo",
		"elevate doas":                 "--elevate doas --on web --target-host ann@web.lan",
		"target-host root@web.lan":     "--target-host ann@web.lan --sudo",
		"target-host ssh://web.lan:23": "--target-host ssh://ann@web.lan:23 --sudo",
	} {
		a := refusedLogin(cause.Cause{Kind: cause.RootRefused, Subject: "ann@web.lan"}, given)
		if len(a.Commands) != 1 || !strings.HasSuffix(a.Commands[0].Line, want) || !strings.Contains(a.Commands[0].Line, "--on web") {
			t.Errorf("after --%s: expected one command for web that ends with %q, got %q", given, want, a.Commands)
		}
	}
}

func TestThePermanentSettingIsTheMapsOwn(t *testing.T) {
	for tool, want := range map[string]string{
		"":                    `ssh.user = "ann"`,
		"nixosConfigurations": `nodes.defaults = { ssh.user = "ann"; elevate = "sudo"; }`,
		"colmena":             `deployment.targetUser = "ann"`,
		"deploy-rs":           `sshUser = "ann"`,
		"clan":                "targetHost with ann@",
		"OpenTofu":            `user = "ann" and elevate = "sudo" in the module`,
	} {
		next := refusedLogin(cause.Cause{Kind: cause.RootRefused, Subject: "ann@web.lan", Tool: tool}).Next
		if !strings.Contains(next, want) || strings.Contains(next, "nodes.defaults") != (tool == "nixosConfigurations") {
			t.Errorf("for %q: expected %s in %q", tool, want, next)
		}
	}
}

func TestARetryWithoutSudoNeedsNoReport(t *testing.T) {
	a := refusedLogin(cause.Cause{Kind: cause.UnderSudo, Subject: "ann"}, "all")
	if len(a.Commands) != 1 || a.Commands[0].Line != "deploy-ssh apply --on web" {
		t.Errorf("got %q", a.Commands)
	}
}

func TestTheFirstCommandLogsInToTheBuildHostAsTheConfiguredUser(t *testing.T) {
	for _, tt := range []struct{ verb, flags, target, want string }{
		{"apply", "all,build-host big", "", "apply --all --retry-failed --build-host ann@big"},
		{"apply", "all,build-hosts root@big", "", "apply --all --retry-failed --build-host ann@big"},
		{"apply", "all", "", "apply --on web --build-host ann@big"},
		{"apply", "all,build-host big", "ann@big.lan", "apply --build-host ann@big --on web --target-host ann@big.lan --sudo"},
		{"apply", "build-host big,sudo,target-host big:23", "ann@big", "apply --build-host ann@big --on web --target-host ann@big:23 --sudo"},
		{"build", "on web,build-host big", "ann@big.lan", "build --on web --build-host ann@big"},
	} {
		call := Call{Verb: tt.verb, Reaches: true, Repeats: true, Retries: tt.verb == "apply"}
		for flag := range strings.SplitSeq(tt.flags, ",") {
			words := strings.Fields("--" + flag)
			call.Flags = append(call.Flags, Flag{Name: words[0][2:], Words: words})
		}
		why := cause.Cause{Kind: cause.BuildRootRefused, Subject: "ann@big", Target: tt.target}
		a := For(Case{Decision: verdict.Decision{Verdict: verdict.BuildFailed, Cause: why}, Node: "web", Call: call})
		if len(a.Commands) != 1 || a.Commands[0].Line != "deploy-ssh "+tt.want {
			t.Errorf("after %s: expected %q, got %q", tt.flags, tt.want, a.Commands)
		}
		if strings.Contains(a.Next, `ssh.user = "ann"`) != strings.Contains(tt.want, "--sudo") {
			t.Errorf("after %s: the advice %q doesn't fit the command", tt.flags, a.Next)
		}
	}
}

func TestAnUnusableBuildHostDoesNotBlameTheSystem(t *testing.T) {
	for kind, blames := range map[cause.Kind]bool{0: true, cause.BuildHostFails: false, cause.BuildRootRefused: false} {
		a := For(Case{Decision: verdict.Decision{Verdict: verdict.BuildFailed, Cause: cause.Cause{Kind: kind}}})
		if strings.Contains(a.Meaning, "does not build") != blames {
			t.Errorf("for cause %d: got %q", kind, a.Meaning)
		}
	}
}
