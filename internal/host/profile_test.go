package host_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// A profile's user writes its lines. Whatever they are, they say nothing about the host or another profile.
func TestProfileLinesStayWithTheirProfile(t *testing.T) {
	h, err := host.Parse([]byte("profile-name a\nof-profile machine-id 1\nof-profile holds 1 /x'y\nof-profile no such user\n" +
		"profile-name b\nof-profile run 2 ended id /nix/store/p\nof-profile result 7 1 0\nof-profile holds 7 /nix/store/o\nof-profile read yes\nof-profile noise\n" +
		"profile-name c\nobserved yes\n"))
	if err != nil || h.MachineID != "" {
		t.Fatalf("%+v, %v", h, err)
	}
	if a := h.ProfileNamed("a"); a.Unread != "no such user" || a.Package != "" {
		t.Errorf("%+v", a)
	}
	if b := h.ProfileNamed("b"); b.Unread != "" || b.Generation != 7 || b.Run.Status != "1" || b.Unproven() {
		t.Errorf("%+v", b)
	}
	if h.ProfileNamed("c").Unread == "" || h.ProfileNamed("d").Unread == "" {
		t.Error("a profile without an answer counts as read")
	}
}

func TestRunWithoutAReadableResultIsUnproven(t *testing.T) {
	for _, result := range []string{"", "of-profile result \n", "of-profile result 7\n", "of-profile result x 0 -\n"} {
		h, err := host.Parse([]byte("profile-name a\nof-profile run 2 ended id /nix/store/p\n" + result +
			"of-profile holds 7 /nix/store/p\nof-profile read yes\nobserved yes\n"))
		if err != nil || !h.ProfileNamed("a").Unproven() {
			t.Errorf("%q: %+v, %v", result, h.ProfileNamed("a").Run, err)
		}
	}
}
