package boot

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
)

// A row of a table is a list of changes to the table's usual facts, and what they must lead to.
type row[F any] struct {
	changes []func(*F)
	want    string
}

func gives[F any](want string, changes ...func(*F)) row[F] { return row[F]{changes, want} }

func check[F any](t *testing.T, usual func() F, decide func(F) string, rows map[string]row[F]) {
	t.Helper()
	for name, r := range rows {
		f := usual()
		for _, change := range r.changes {
			change(&f)
		}
		if got := decide(f); got != r.want {
			t.Errorf("%s:\n got %q\nwant %q", name, got, r.want)
		}
	}
}

func plain(toplevel string) System { return System{toplevel, toplevel} }

// smallBoot is the layout of a host with systemd-boot and the generations 1 and 2. System 3 is the new one, and sets the limit.
// Each initrd has 10 MiB. The host's answer may have more lines.
func smallBoot(limit, freeMiB int, more ...string) bootmenu.Layout {
	lines := []string{
		"generation system-1-link /s1", "generation system-2-link /s2", "current system-2-link",
		"installer /s2 place systemd_boot|/boot|/boot", "installer /s3 place systemd_boot|/boot|/boot", fmt.Sprint("installer /s3 limit ", limit),
		fmt.Sprintf("partition /boot 1024 %d own", freeMiB<<10), "file 10485760 EFI/nixos/2.efi",
	}
	for n := 1; n <= 4; n++ {
		lines = append(lines, fmt.Sprintf("system /s%d 1 /nix/store/kernel 10485760 /nix/store/%d", n, n))
	}
	var l bootmenu.Layout
	for _, line := range slices.Concat(lines, more, []string{"complete"}) {
		l.Read(line)
	}
	return l
}

// words joins the names whose condition holds.
func words(conditions map[string]bool) string {
	var all []string
	for name, holds := range conditions {
		if holds {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestZeroValuesDoNothing(t *testing.T) {
	var r Reboot
	var trial Trial
	var e Entry
	if r.IsDue() || r.Refusal() != nil || trial.Refusal() != nil || len(trial.Systems()) > 0 || e.When != NoEntry {
		t.Error("a zero value asks for something")
	}
	if said := r.Reason() + trial.Note() + trial.Obstacle.String() + e.Note() + e.RoomWarning(); said != "" {
		t.Errorf("zero values say %q", said)
	}
}
