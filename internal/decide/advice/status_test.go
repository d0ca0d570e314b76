package advice

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestForBroken(t *testing.T) {
	call := Call{Reaches: true, Bare: func(node string) bool { return node != "test" }}
	withFlags, local := call, call
	local.Flags = []Flag{{"local", []string{"--local"}}}
	withFlags.Ref, withFlags.Flags = "./fleet", []Flag{{"ask-password", []string{"--ask-password"}}, {"on", []string{"--on", "@eu"}}}
	type assessment = verdict.Assessment
	web, app := Case{Node: "web", Call: call}, []string{"app.service"}
	back := verdict.Rollback{Destination: verdict.Destination{System: "/old", Generation: 4}}
	byReboot, noLoader := back, web
	byReboot.Reboots = true
	noLoader.Cause.Kind = cause.Stored(cause.LoaderNotInstalled.StoredName())
	failedDeploy := assessment{Failed: app, StillFails: true, Rollback: back}
	for _, tt := range []struct {
		c      Case
		broken Broken
		want   []string
	}{
		{web, Broken{Assessment: assessment{Failed: app}, Followers: []string{"a.b.service"}},
			[]string{"deploy-ssh logs web -u app", "deploy-ssh exec web -- sh -c 'systemctl reset-failed app; systemctl start app a.b.service'"}},
		{web, Broken{CheckFails: true}, []string{"deploy-ssh exec web -- journalctl -n 100 _TRANSPORT=stdout"}},
		{web, Broken{Assessment: assessment{Rollback: back}, Unfinished: true, HasFlake: true}, []string{"deploy-ssh rollback web --to 4", "deploy-ssh apply web"}},
		{web, Broken{Assessment: assessment{Rollback: byReboot}, Unfinished: true}, []string{"deploy-ssh rollback web --to 4 --reboot", "deploy-ssh plan web"}},
		{web, Broken{Assessment: failedDeploy, Unfinished: true, HasFlake: true}, []string{"deploy-ssh logs web -u app", "deploy-ssh rollback web --to 4"}},
		{web, Broken{Assessment: failedDeploy, Differs: true}, []string{"deploy-ssh logs web -u app", "deploy-ssh exec web -- sh -c 'systemctl reset-failed app; systemctl start app'", "deploy-ssh rollback web --to 4", "deploy-ssh plan web"}},
		{noLoader, Broken{Assessment: assessment{EntryFailed: true}, HasFlake: true}, []string{"deploy-ssh apply web --install-bootloader"}},
		{Case{Node: "test", Call: call}, Broken{Unfinished: true, HasFlake: true}, []string{"deploy-ssh apply --on test"}},
		{Case{Node: "web", Selector: "web.system", Call: call}, Broken{Unfinished: true, HasFlake: true}, []string{"deploy-ssh apply web.system"}},
		{Case{Node: "web", Call: local}, Broken{Assessment: failedDeploy, Unfinished: true, HasFlake: true}, []string{"deploy-ssh logs --local --on web -u app", "deploy-ssh rollback web --local --to 4"}},
		{Case{Node: "web", Call: withFlags}, Broken{}, []string{"deploy-ssh logs ./fleet web --ask-password -b -p warning"}},
		{Case{Node: "web"}, Broken{Assessment: failedDeploy, Unfinished: true, HasFlake: true}, nil},
	} {
		var got []string
		for _, c := range ForBroken(tt.c, tt.broken).Commands {
			got = append(got, c.Line)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%q, want %q", got, tt.want)
		}
	}
}

// A retry needs no earlier report if one node was named, but must not add a profile that was excluded.
func TestRetryOfOneNode(t *testing.T) {
	on, exclude := Flag{"on", []string{"--on", "web"}}, Flag{"exclude", []string{"--exclude", "web.home"}}
	for want, flags := range map[string][]Flag{
		"deploy-ssh apply web": {on},
		"deploy-ssh apply --on web --exclude web.home --retry-failed": {on, exclude},
	} {
		call := Call{Verb: "apply", Flags: flags, Repeats: true, Retries: true, Bare: func(string) bool { return true }}
		if got := again(Case{Node: "web", Call: call}).Line; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
