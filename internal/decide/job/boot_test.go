package job

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/boot"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func numberedSystem(n int) string { return fmt.Sprintf("/nix/store/%032d-system", n) }

// smallBootPlan reboots a host with systemd-boot and the generations 1 and 2 into system 3, which sets the limit. Each initrd has
// 10 MiB. The host's answer has further lines, in which #N is a system.
func smallBootPlan(limit, freeMiB int, more ...string) *Plan {
	p := &Plan{Job: Job{Policy: PolicyOf(Options{})}, Reboot: boot.Reboot{Cause: boot.NewParts}, Phases: []Phase{Finalize}}
	p.Node.Toplevel, p.RebootMode = storepath.MustParse(numberedSystem(3)), nodemap.RebootAlways
	p.Settings.TrialBoot = new(nodemap.TrialRequired)
	h, second := &p.Host, numberedSystem(2)
	h.Generation, h.Running, h.Profile, h.Booted = 2, second, second, second
	h.Generations = []host.Generation{{Number: 1, System: numberedSystem(1)}, {Number: 2, System: second}}
	h.Trial = host.Trial{Obstacle: host.NoObstacle, Booted: second}
	lines := []string{
		"generation system-1-link #1", "generation system-2-link #2", "current system-2-link",
		"installer #2 place systemd_boot|/boot|/boot", "installer #3 place systemd_boot|/boot|/boot", fmt.Sprint("installer #3 limit ", limit),
		fmt.Sprintf("partition /boot 1024 %d own", freeMiB<<10), "file 10485760 EFI/nixos/2.efi",
	}
	for n := 1; n <= 4; n++ {
		lines = append(lines, fmt.Sprintf("system %s 1 /nix/store/kernel 10485760 /nix/store/%d", numberedSystem(n), n))
	}
	for _, line := range append(append(lines, more...), "complete") {
		h.BootLayout.Read(strings.NewReplacer("#1", numberedSystem(1), "#2", second, "#3", numberedSystem(3)).Replace(line))
	}
	return p
}

func TestTrialOnASmallBootPartition(t *testing.T) {
	bootedFirst := func(h *host.Host) { h.Booted, h.Trial.Booted = numberedSystem(1), numberedSystem(1) }
	rolledBack := func(h *host.Host) {
		bootedFirst(h)
		h.Running, h.Profile, h.Generation, h.BootLayout.Current = h.Booted, h.Booted, 1, 1
	}
	specialised := func(h *host.Host) {
		h.Running, h.Booted, h.Trial.Booted = numberedSystem(4), numberedSystem(4), numberedSystem(4)
		h.Specialisations = []host.Specialisation{{Name: "lts", System: h.Booted, Base: h.Profile}}
	}
	for _, tt := range []struct {
		name                 string
		plan                 *Plan
		change               func(*host.Host)
		fallback, generation int
		unprotected          string
	}{
		{"fits", smallBootPlan(1, 12), nil, 2, 2, ""},
		{"no room for the copy", smallBootPlan(1, 11), nil, 0, 0, "another kernel"},
		{"an earlier trial's copy goes", smallBootPlan(1, 2, "staged 10485760"), nil, 2, 2, ""},
		{"a lower limit", smallBootPlan(1, 12), rolledBack, 1, 0, ""},
		{"no room for the fallback", smallBootPlan(1, 12, "system #1 1 /k 14000000 /i"), rolledBack, 0, 0, "install the fallback"},
		{"the limit drops the last resort", smallBootPlan(1, 12), bootedFirst, 2, 2, "booted last"},
		{"room for the last resort", smallBootPlan(1, 22), bootedFirst, 2, 2, ""},
		{"a renamed secret", smallBootPlan(1, 99, "secrets #2 /a", "missing #2 /key"), nil, 0, 0, "/key"},
		{"another loader", smallBootPlan(1, 99, "installer #3 place extlinux|/boot|"), nil, 0, 0, "replaces"},
		{"a specialisation's kernel", smallBootPlan(1, 99), specialised, 4, 0, ""},
		{"the new initrd is larger", smallBootPlan(1, 12, "system #3 1 /k 14000000 /i"), nil, 0, 0, "another kernel"},
		{"an unbuilt initrd may be a quarter larger", smallBootPlan(1, 13), func(h *host.Host) { delete(h.BootLayout.Systems, numberedSystem(3)) }, 0, 0, "another kernel"},
		{"there is room for that", smallBootPlan(1, 14), func(h *host.Host) { delete(h.BootLayout.Systems, numberedSystem(3)) }, 2, 2, ""},
		{"the new installer has not been read", smallBootPlan(1, 99), func(h *host.Host) { delete(h.BootLayout.Installers, numberedSystem(3)) }, 2, 2, ""},
		{"the last resort stays in the menu", smallBootPlan(3, 12, "file 10485760 EFI/nixos/1.efi"), bootedFirst, 2, 2, ""},
		{"it has the fallback's kernel", smallBootPlan(1, 12, "system #1 1 /nix/store/kernel 10485760 /nix/store/2"), bootedFirst, 2, 2, ""},
		{"it lacks a secret", smallBootPlan(1, 99, "secrets #1 /a", "missing #1 /key"), bootedFirst, 2, 2, "/key"},
		{"the free space is unknown", smallBootPlan(1, 12, "garbage"), bootedFirst, 2, 2, ""},
		{"no room for the new system's specialisation", smallBootPlan(1, 12, "specialisation #3 /lts", "system /lts 1 /k 14000000 /i"), nil, 0, 0, "no room"},
		{"another loader after a test", smallBootPlan(1, 99, "installer #3 place extlinux|/boot|"), func(h *host.Host) { h.Running = numberedSystem(3) }, 0, 0, "replaces"},
	} {
		if tt.change != nil {
			tt.change(&tt.plan.Host)
		}
		got := tt.plan.trial()
		rightFallback := !got.On || (got.Fallback.System == numberedSystem(tt.fallback) && got.Fallback.Generation == tt.generation)
		rightReason := (got.Unprotected == "") == (tt.unprotected == "") && strings.Contains(got.Unprotected, tt.unprotected)
		if got.On != (tt.fallback > 0) || !rightFallback || !rightReason {
			t.Errorf("%s: %+v", tt.name, got)
		}
	}
}

func TestLacksBootRoom(t *testing.T) {
	for _, tt := range []struct {
		name                    string
		change                  func(*Plan)
		refuses, rereads, warns bool
	}{
		{"full", func(*Plan) {}, true, true, false},
		{"with room", func(p *Plan) { *p = *smallBootPlan(2, 11) }, false, false, false},
		{"secrets may appear", func(p *Plan) { *p = *smallBootPlan(2, 11, "secrets #3 /a", "missing #3 /key") }, false, true, false},
		{"--no-check", func(p *Plan) { p.NoCheck = true }, false, true, false},
		{"no boot entry", func(p *Plan) { p.Phases = nil }, false, false, false},
		{"an unknown installer", func(p *Plan) { p.Host.BootLayout.Installers[p.ToBoot()] = bootmenu.Installer{} }, false, false, true},
		{"a rollback ends the outage first", func(p *Plan) { p.Rollback = &rollback.Request{}; p.Policy = PolicyOf(p.Options) }, false, true, false},
		{"the entry follows a trial boot", func(p *Plan) { p.Phases = []Phase{LateFinalize} }, true, true, false},
		{"a trial boot with room", func(p *Plan) { p.Host, p.Trial.On = smallBootPlan(2, 99).Host, true }, false, true, false},
		{"an unreadable partition", func(p *Plan) { p.Host.BootLayout.Complete, p.Trial.On = false, true }, false, false, true},
		{"no partition was found", func(p *Plan) { p.Host.BootLayout.Partitions = nil }, false, false, true},
		{"a container", func(p *Plan) { p.Host.BootLayout.Complete, p.Host.Container = false, "lxc" }, false, false, false},
		{"no boot loader", func(p *Plan) { p.Host.BootLayout.Installers = nil }, false, false, false},
		{"/boot shares the store's disk", func(p *Plan) { p.Host.BootLayout.Complete, p.Host.BootLayout.Partitions[0].WithStore = false, true }, false, false, false},
		{"the loader moves", func(p *Plan) { *p = *smallBootPlan(2, 99, "installer #2 place grub|/boot|") }, false, true, false},
		{"the new kernel's installer has been read", func(p *Plan) { p.Host, p.System.Boot.Kernel = smallBootPlan(2, 99).Host, "6.12" }, false, false, false},
		{"it has not been read", func(p *Plan) {
			p.System.Boot.Kernel = "6.12"
			delete(p.Host.BootLayout.Installers, p.ToBoot())
		}, false, true, true},
		{"a tested system keeps the default's loader", func(p *Plan) {
			*p = *smallBootPlan(2, 99)
			p.Host.Running = numberedSystem(4)
		}, false, false, false},
	} {
		p := smallBootPlan(2, 10)
		tt.change(p)
		end, rereads, warning := p.lacksBootRoom(), p.RereadsBootLayout(), p.UnknownBootRoom()
		if (end != nil) != tt.refuses || rereads != tt.rereads || (warning != "") != tt.warns {
			t.Errorf("%s: ends with %v, reads again: %v, warns %q", tt.name, end, rereads, warning)
		}
	}
}

func TestAdviceForAFullBootPartition(t *testing.T) {
	for _, tt := range []struct {
		name           string
		files, eachMiB int
		want           cause.Kind
		listed         int
	}{
		{"no unused kernel", 0, 0, cause.BootFull, 0},
		{"removing one makes room", 1, 20, cause.UnusedKernels, 1},
		{"removing it is not enough", 1, 2, cause.BootFull, 0},
		{"too many for one command", 12, 20, cause.UnusedKernels, 8},
	} {
		lines := []string{"installer #3 place grub|/boot|"}
		for n := range tt.files {
			lines = append(lines, fmt.Sprintf("file %d kernels/%032d-linux-bzImage", tt.eachMiB<<20, n))
		}
		got := smallBootPlan(1, 1, lines...).lacksBootRoom()
		if got.Verdict != verdict.CopyFailed || got.Cause.Kind != tt.want || len(strings.Fields(got.Cause.Subject)) != tt.listed {
			t.Errorf("%s: %+v", tt.name, got)
		}
	}
}

func TestWhetherAFullPartitionExplainsAFailedInstaller(t *testing.T) {
	const unknown = "installer #3 place limine|/boot|"
	for _, tt := range []struct {
		name string
		plan *Plan
		want bool
	}{
		{"the files fit with room to spare", smallBootPlan(2, 12), false},
		{"they barely fit", smallBootPlan(2, 11), true},
		{"an unknown installer has no room", smallBootPlan(2, 0, unknown), true},
		{"it has 1 MiB", smallBootPlan(2, 1, unknown), false},
		{"the partition can't be read", smallBootPlan(2, 0, "garbage"), false},
	} {
		if got := tt.plan.BootIsFull(tt.plan.Host.BootLayout); got != tt.want {
			t.Errorf("%s: got %t", tt.name, got)
		}
	}
}

func TestNotesAboutTheBootEntry(t *testing.T) {
	unchecked := smallBootPlan(2, 10)
	unchecked.NoCheck = true
	for want, p := range map[string]*Plan{
		"until there is room":  smallBootPlan(2, 10),
		"becomes generation 5": smallBootPlan(1, 99, "generation system-3-link #3", "generation system-4-link #1", "current system-3-link"),
		"":                     unchecked,
	} {
		if got := p.bootNote(); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
