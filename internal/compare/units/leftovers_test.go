package units

import (
	"testing"

	"github.com/google/go-cmp/cmp"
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
			"stale.service":    "[Service]\nEnvironmentFile=-/etc/app.env\n",
			"worker@.service":  "[Service]\nLoadCredential=conf:/etc/%i.env\n",
			"restarts.service": "[Service]\nEnvironmentFile=/etc/app.env\nNice=" + v,
			"stopped.service":  "[Service]\nEnvironmentFile=/etc/app.env\n",
		} {
			all[name] = File{Text: text}
		}
		return System{Files: all, ChangedEtc: []string{"/etc/app.env"}}
	}
	h := Host{States: map[string]string{}}
	for _, unit := range []string{
		"idle.socket", "busy.socket", "web.service", "both.socket", "both.service", "mode.socket", "kept.socket", "kept.service",
		"stale.service", "worker@app.service", "worker@other.service", "restarts.service",
	} {
		h.States[unit] = "active"
	}
	p := Predict(system("1"), system("2"), h)
	if diff := cmp.Diff([]Socket{{"busy.socket", "web.service", false}, {"idle.socket", "", false}, {"kept.socket", "kept.service", true}}, p.Moved); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	if diff := cmp.Diff([]Stale{{"stale.service", "/etc/app.env"}, {"worker@app.service", "/etc/app.env"}}, p.Stale); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

func TestUserUnits(t *testing.T) {
	system := func(v string) System {
		return System{UserFiles: map[string]File{
			"agent.service": {Text: "[Service]\nNice=" + v}, "nixos-activation.service": {Text: "[Service]\nNice=" + v},
			"default.target": {Text: "[Unit]\n"}, v + ".service": {Text: "[Service]\n"}, "default.target.wants/" + v + ".service": {},
		}}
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
