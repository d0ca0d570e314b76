package local

import "testing"

func TestServiceIn(t *testing.T) {
	for cgroups, want := range map[string]string{
		"0::/system.slice/runner.service\n":                                     "runner.service",
		"0::/system.slice/system-ci.slice/ci@1.service/job/inner.service\n":     "ci@1.service",
		"2:cpu:/other.service\n1:name=systemd:/system.slice/a.service\n":        "a.service",
		"0::/user.slice/user-0.slice/session-4.scope\n":                         "",
		"0::/user.slice/user-0.slice/user@0.service/app.slice/kitty.service\n":  "",
		"0::/machine.slice/machine-a.scope/payload/system.slice/sshd.service\n": "",
		"0::/\n": "",
	} {
		if got := serviceIn(cgroups); got != want {
			t.Errorf("%q: got %q, want %q", cgroups, got, want)
		}
	}
}

func TestRunsOn(t *testing.T) {
	for _, tt := range []struct {
		name, id, bootID string
		container, want  bool
	}{
		{"this machine", "id", "boot", true, true},
		{"the host of our container", "other", "boot", false, true},
		{"a container of ours", "other", "boot", true, false},
		{"a clone", "id", "other", false, false},
	} {
		if got := (Machine{ID: "id", BootID: "boot"}).RunsOn(tt.id, tt.bootID, tt.container); got != tt.want {
			t.Errorf("%s: got %v", tt.name, got)
		}
	}
}
