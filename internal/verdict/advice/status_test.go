package advice

import (
	"slices"
	"testing"
)

func TestForBroken(t *testing.T) {
	call := Call{Reaches: true, Bare: func(node string) bool { return node != "test" }}
	withFlags, local := call, call
	local.Flags = []Flag{{"local", []string{"--local"}}}
	withFlags.Ref, withFlags.Flags = "./fleet", []Flag{{"ask-password", []string{"--ask-password"}}, {"on", []string{"--on", "@eu"}}}
	for _, tt := range []struct {
		broken Broken
		want   []string
	}{
		{Broken{Node: "web", Call: call, Root: true, Units: []string{"app.service"}}, []string{"deploy-ssh logs web -u app"}},
		{Broken{Node: "web", Call: call, Back: 4, Unfinished: true}, []string{"deploy-ssh status web --verbose", "deploy-ssh rollback web --to 4", "deploy-ssh apply web"}},
		{Broken{Node: "web", Call: call, Back: 4, Booted: true}, []string{"deploy-ssh status web --verbose", "deploy-ssh rollback web --to 4 --reboot"}},
		{Broken{Node: "test", Call: call, Unfinished: true}, []string{"deploy-ssh status --on test --verbose", "deploy-ssh apply --on test"}},
		{Broken{Node: "web", Selector: "web.system", Call: call, Unfinished: true}, []string{"deploy-ssh status web --verbose", "deploy-ssh apply web.system"}},
		{Broken{Node: "web", Call: local, Units: []string{"app.service"}}, []string{"deploy-ssh logs --local --on web -u app"}},
		{Broken{Node: "web", Call: withFlags}, []string{"deploy-ssh status ./fleet web --ask-password --verbose"}},
		{Broken{Node: "web", Units: []string{"app.service"}, Unfinished: true}, nil},
	} {
		var got []string
		for _, c := range ForBroken(tt.broken) {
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
