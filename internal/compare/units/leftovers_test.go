package units

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestSocketsAndFilesThatASwitchLeaves(t *testing.T) {
	system := func(v string) System {
		all := map[string]File{}
		for name, text := range map[string]string{
			"idle.socket": "[Socket]\nListenStream=" + v, "idle.service": "[Service]\n",
			"busy.socket": "[Socket]\nService=web.service\nListenStream=" + v, "web.service": "[Service]\n",
			"kept.socket": "[Socket]\nListenStream=" + v, "kept.service": "[Service]\nX-RestartIfChanged=false\n",
			"both.socket": "[Socket]\nListenStream=" + v, "both.service": "[Service]\nNice=" + v,
			"mode.socket":      "[Socket]\nListenStream=1\nBacklog=" + v,
			"restarts.service": "[Service]\nNice=" + v,
			"reloads.service":  "[Service]\nExecReload=" + v,
			"proxy.service":    "[Service]\nExecReload=a",
			"job.service":      "[Service]\nType=oneshot\nX-RestartIfChanged=false\nNice=" + v,
			"user@.service":    "[Service]\nX-RestartIfChanged=false\nNice=" + v,
		} {
			all[name] = File{Text: text}
		}
		return System{Units: NewFolder(all), Changed: map[string][]string{"/etc/app.env": nil, "/etc/app.conf": nil}}
	}
	h := Host{States: map[string]string{}, ToRestart: host.Stale.Restartable, Inputs: []host.Input{
		{Unit: "stale.service", Path: "/etc/*.env", Manual: true}, {Unit: "stale.service", Path: "/etc/other.env"},
		{Unit: "restarts.service", Path: "/etc/app.env"}, {Unit: "user@0.service", Path: "/etc/app.env"},
		{Unit: "reloads.service", Path: "/etc/app.env"}, {Unit: "reloads.service", Path: "/etc/app.conf", Reloadable: true},
		{Unit: "proxy.service", Path: "/etc/app.conf", Reloadable: true}, {Unit: "plain.service", Path: "/etc/app.conf", Reloadable: true},
	}}
	for _, unit := range []string{
		"idle.socket", "busy.socket", "web.service", "both.socket", "both.service", "mode.socket", "kept.socket", "kept.service",
		"stale.service", "restarts.service", "reloads.service", "job.service", "user@0.service",
	} {
		h.States[unit] = "active"
	}
	p := Predict(system("1"), system("2"), h)
	if diff := cmp.Diff([]Socket{{"busy.socket", "web.service", false}, {"idle.socket", "", false}, {"kept.socket", "kept.service", true}}, p.Moved); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	if diff := cmp.Diff([]string{"job.service", "user@0.service"}, p.Routine); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	stale := []Stale{
		{Unit: "plain.service", File: "/etc/app.conf", Restarts: true}, {Unit: "proxy.service", File: "/etc/app.conf", Restarts: true, UnlessReloaded: true},
		{Unit: "reloads.service", File: "/etc/app.env", Restarts: true}, {Unit: "stale.service", File: "/etc/app.env"},
	}
	if diff := cmp.Diff(stale, p.Stale); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

func TestAHelperThatReloadsAService(t *testing.T) {
	for command, staysStale := range map[string]bool{
		"/bin/systemctl reload web.service":           false,
		"systemctl --no-block reload-or-restart web":  false,
		"/bin/systemctl reload other.service":         true,
		"/bin/systemctl is-active reload web.service": true,
	} {
		system := func(trigger string) System {
			return System{Changed: map[string][]string{"/etc/web.conf": nil}, Units: NewFolder(map[string]File{
				"web.service":    {Text: "[Service]\nExecReload=a"},
				"helper.service": {Text: "[Unit]\nX-Restart-Triggers=" + trigger + "\n[Service]\nExecStart=" + command},
			})}
		}
		h := Host{
			States: map[string]string{"web.service": "active", "helper.service": "active"},
			Inputs: []host.Input{{Unit: "web.service", Path: "/etc/web.conf", Reloadable: true}},
		}
		if stale := Predict(system("1"), system("2"), h).Stale; (len(stale) > 0) != staysStale {
			t.Errorf("%s: the stale services are %v", command, stale)
		}
		if stale := Predict(system("1"), system("1"), h).Stale; len(stale) == 0 {
			t.Errorf("%s: it counts although the helper doesn't run", command)
		}
	}
}

func TestUserUnits(t *testing.T) {
	system := func(v string) System {
		return System{UserUnits: NewFolder(map[string]File{
			"agent.service": {Text: "[Service]\nNice=" + v}, "nixos-activation.service": {Text: "[Service]\nNice=" + v},
			"default.target": {Text: "[Unit]\n"}, v + ".service": {Text: "[Service]\n"}, "default.target.wants/" + v + ".service": {},
		})}
	}
	h := Host{UnreadUsers: []string{"eve"}, Users: map[string]map[string]string{
		"ann": {"agent.service": "active", "1.service": "active", "default.target": "active", "nixos-activation.service": "active"},
		"bob": {"agent.service": "active"},
		"joe": {},
	}}
	after := system("2")
	p := Predict(system("1"), after, h)
	want := []UserUnit{{"1.service", Stop, []string{"ann"}}, {"2.service", Start, []string{"ann"}}, {"agent.service", Restart, []string{"ann", "bob"}}}
	if diff := cmp.Diff(want, p.UserUnits); diff != "" || len(p.Unknown) != 1 {
		t.Errorf("unknown: %q; -want +got\n%s", p.Unknown, diff)
	}
	after.LeavesUserUnits = true
	want = []UserUnit{{"1.service", Keep, []string{"ann"}}, {"agent.service", Keep, []string{"ann", "bob"}}}
	if diff := cmp.Diff(want, Predict(system("1"), after, h).UserUnits); diff != "" {
		t.Errorf("an older release: -want +got\n%s", diff)
	}
}
