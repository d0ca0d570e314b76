package job

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestWhetherGCMakesRoomInBoot(t *testing.T) {
	const hasLimit, oldKernel = "installer #2 limit 10", "file 10485760 EFI/nixos/1.efi"
	bootedFirst := smallBootPlan(10, 1, hasLimit, oldKernel)
	bootedFirst.Host.Booted = numberedSystem(1)
	oneKernel := smallBootPlan(10, 1, hasLimit, "system #1 1 /nix/store/kernel 10485760 /nix/store/2")
	// A rollback goes to generation 3, which has the running kernel.
	spare := smallBootPlan(10, 1, hasLimit, oldKernel, "generation system-3-link "+numberedSystem(4), "generation system-4-link #2",
		"current system-4-link", "system "+numberedSystem(4)+" 1 /nix/store/kernel 10485760 /nix/store/2")
	spare.Host.Generation = 4
	spare.Host.Generations = append(spare.Host.Generations, host.Generation{Number: 3, System: numberedSystem(4)}, host.Generation{Number: 4, System: numberedSystem(2)})
	for name, tt := range map[string]struct {
		plan *Plan
		want cause.Kind
		note string
	}{
		"the booted system has the other kernel": {bootedFirst, cause.ProtectedKernels, "generations that gc keeps take 10.5 MB"},
		"there is only one kernel":               {oneKernel, cause.BootTooSmall, "other files"},
		"nothing needs the other kernel":         {spare, cause.BootFull, ""},
		"the old installer is unknown":           {smallBootPlan(10, 1, oldKernel), cause.BootFull, ""},
	} {
		tt.plan.Host.BootEntry = tt.plan.Host.Profile
		gc := tt.plan.Collection()
		gc.Generations = gc.Spare
		note := gc.BootNote(tt.plan.Host, nil)
		if got := tt.plan.lacksBootRoom().Cause.Kind; got != tt.want || !strings.Contains(note, tt.note) || (note == "") != (tt.note == "") {
			t.Errorf("%s: expected the cause %d, got %d and the note %q", name, tt.want, got, note)
		}
		tt.plan.Host.Generations = nil
		if got := tt.plan.lacksBootRoom().Cause.Kind; got != tt.want {
			t.Errorf("%s, without the host's history: expected the cause %d, got %d", name, tt.want, got)
		}
	}
}

func TestGCSaysThatBootIsStillFull(t *testing.T) {
	p := smallBootPlan(10, 1)
	for available, want := range map[int64]bool{0: true, 200 << 20: false} {
		if note := p.Collection().BootNote(p.Host, &available); strings.Contains(note, "no room for another kernel") != want {
			t.Errorf("with %d bytes free: %q", available, note)
		}
	}
}
