package bootmenu

import (
	"strings"
	"testing"
)

func TestAFailedRunEndangersThePresentDefault(t *testing.T) {
	for _, tt := range []struct {
		kind  Kind
		limit int
		want  bool
	}{{SystemdBoot, 1, true}, {SystemdBoot, 2, false}, {SystemdBoot, 0, false}, {GRUB, 1, false}} {
		if got := installed(tt.kind, tt.limit, 0).SetDefault(own(5), 0).Endangers(name(4)); got != tt.want {
			t.Errorf("%s with the limit %d: expected %v, got %v", tt.kind, tt.limit, tt.want, got)
		}
	}
}

func TestAnUnknownRunHasNoProblem(t *testing.T) {
	for want, edit := range map[string]func(*Layout){
		"could not be read":      func(l *Layout) { l.Complete = false },
		"has not been read yet":  func(l *Layout) { delete(l.Installers, name(4)) },
		"doesn't know":           func(l *Layout) { l.Installers[name(4)] = Installer{Kind: "limine", HasLimit: true} },
		"has no kernel":          func(l *Layout) { delete(l.Systems, name(3)) },
		"/efi has not been read": func(l *Layout) { l.Installers[name(4)] = Installer{Kind: SystemdBoot, ESP: "/efi", HasLimit: true} },
	} {
		l := installed(SystemdBoot, 1, 0)
		edit(&l)
		f := l.Predict(Run{InstallerOf: name(4), Default: name(3)})
		if !strings.Contains(f.Unknown, want) || f.Problem() != "" || f.LacksRoom() {
			t.Errorf("expected %q, got %q and the problem %q", want, f.Unknown, f.Problem())
		}
	}
}

func TestTheTightestPartitionDecides(t *testing.T) {
	for _, tt := range []struct {
		rooms []Room
		want  string
	}{
		{[]Room{{"/boot", 500, 500}}, ""},
		{[]Room{{"/efi", 2, 1}, {"/boot", 500, 501}}, "the host's /boot has 500 B free, but a boot entry needs 501 B"},
		{[]Room{{"/efi", 0, 1}, {"/boot", 900, 500}}, "the host's /efi has 0 B free, but a boot entry needs 1 B"},
		{[]Room{{"/boot", 0, 1}, {"/mirror", 0, 1}}, "the host's /boot has 0 B free, but a boot entry needs 1 B"},
	} {
		if got := (Forecast{Rooms: tt.rooms}).Problem(); got != tt.want {
			t.Errorf("%v: expected %q, got %q", tt.rooms, tt.want, got)
		}
	}
}
