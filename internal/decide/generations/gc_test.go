package generations

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

type change func(*GCInput)

// gc decides for a host that runs and boots the last of six generations.
func gc(changes ...change) Collection {
	f := GCInput{Host: Host{Generations: sixGenerations()}, Settings: Settings{Now: today}}
	isOn(6)(&f)
	for _, change := range changes {
		change(&f)
	}
	h := host.Host{Generations: f.Host.Generations}
	h.Generation = f.Host.Current
	h.Profile = f.Host.Profile
	h.Running = f.Host.Bases.Running
	h.Booted = f.Host.Bases.Booted
	h.BootEntry = f.Host.Bases.BootEntry
	f.Surplus = func(keep verdict.Retention) []int { return verdict.Surplus(keep, h, h.Running, h.Generation) }
	return DecideGC(f)
}

func isOn(number int) change {
	return func(f *GCInput) {
		f.Host.Current = number
		f.Host.Profile = system(number)
		f.Host.Bases.Running = system(number)
		f.Host.Bases.Booted = system(number)
		boots(system(number))(f)
	}
}

func boots(toplevel string) change {
	return func(f *GCInput) {
		f.Host.BootEntry = toplevel
		f.Host.NextBoot = toplevel
		f.Host.Bases.BootEntry = toplevel
	}
}

func keep(newest int) change {
	return func(f *GCInput) {
		f.Settings.Newest = newest
		f.Settings.HasNewest = true
	}
}

// partition has systemd-boot, and a 10 MiB initrd for generation 6, which all generations use. The host's answer may have more lines.
func partition(freeMiB int, more ...string) change {
	lines := []string{"installer /s6 place systemd_boot|/boot|/boot", "installer /s6 limit 10"}
	for n := 1; n <= 6; n++ {
		lines = append(lines, fmt.Sprintf("generation system-%d-link /s%d", n, n), fmt.Sprintf("system /s%d 1 /nix/store/kernel 10485760 /nix/store/6", n))
	}
	lines = append(lines, "current system-6-link", fmt.Sprintf("partition /boot 1024 %d own", freeMiB<<10), "file 10485760 EFI/nixos/6.efi")
	return func(f *GCInput) {
		for _, line := range slices.Concat(lines, more, []string{"complete"}) {
			f.Host.Layout.Read(line)
		}
	}
}

func summary(c Collection) string {
	for _, end := range []*verdict.Decision{c.End, c.Blocked} {
		if end != nil && !c.RewritesMenu() {
			return fmt.Sprint(end.Verdict, ": ", end.Reason.Whole())
		}
	}
	return strings.TrimSpace(fmt.Sprint("delete ", c.Generations, " stale ", c.Stale, " spare ", c.Spare, " ", c.Note()))
}

func TestWhatGCDeletes(t *testing.T) {
	const (
		onlySpare = "delete [] stale 0 spare [1 2 3 4]"
		blocked   = "refused: no generation was deleted, because "
		oneBoot   = "an entry is set for the next boot only, and a new boot menu would make it the default; reboot or cancel that first"
		another   = "a new boot menu would have another default entry; run apply or rollback first"
	)
	days := func(f *GCInput) { f.Settings.Days = 35 }
	daysFlag := func(f *GCInput) { f.Settings.DaysByFlag = true }
	once := func(f *GCInput) { f.Host.BootsOnce = true }
	stale := partition(99, "entry systemd_boot 9 0 /gone")
	lock := &host.Hold{Run: "r"}
	for name, tt := range map[string]struct {
		changes []change
		want    string
	}{
		"no setting":                   {nil, onlySpare},
		"keep 3":                       {[]change{keep(3)}, "delete [1 2 3] stale 0 spare []"},
		"keep 9":                       {[]change{keep(9)}, "delete [] stale 0 spare [] the setting keeps every generation; the host has 6"},
		"days alone":                   {[]change{days}, "delete [1] stale 0 spare []"},
		"0 keeps all":                  {[]change{keep(0), days}, onlySpare},
		"--keep-days over the map's 0": {[]change{keep(0), days, daysFlag}, "delete [1] stale 0 spare []"},
		"it keeps the map's number":    {[]change{keep(4), daysFlag, func(f *GCInput) { f.Settings.Days = 1 }}, "delete [1 2] stale 0 spare []"},
		"both flags, and 0 keeps all":  {[]change{keep(0), days, daysFlag, func(f *GCInput) { f.Settings.NewestByFlag = true }}, onlySpare},
		"after a rollback":             {[]change{keep(2), isOn(3)}, "delete [1 4] stale 0 spare [] also keeps generation 2 (for a rollback), generation 3 (running)"},

		"an old boot": {[]change{keep(2), func(f *GCInput) { f.Host.Bases.Booted = system(1) }},
			"delete [2 3 4] stale 0 spare [] also keeps generation 1 (the host booted from it)"},
		"an old default entry": {[]change{keep(2), boots(system(3))}, "delete [1 2 4] stale 0 spare [] also keeps generation 3 (the default)"},
		"an old profile": {[]change{keep(5), func(f *GCInput) { f.Host.Current, f.Host.Profile = 1, system(1) }},
			"delete [] stale 0 spare [] also keeps generation 1 (the default)"},

		"another deploy": {[]change{keep(1), func(f *GCInput) { f.Lock = lock }}, "locked: " + lock.String() + " is under way"},
		"a switch":       {[]change{keep(1), func(f *GCInput) { f.SwitchUnderWay = true }}, "locked: " + verdict.Difference{Kind: verdict.SwitchUnderWay}.String()},
		"only profiles":  {[]change{keep(1), func(f *GCInput) { f.NoSystem = true }}, "delete [] stale 0 spare []"},

		"a trial boot": {[]change{keep(1), func(f *GCInput) { f.Host.HasUnfinishedTrial = true }}, blocked + "a trial boot has not been finished; run apply to finish it"},
		"an unreadable loader": {[]change{keep(1), boots("")},
			blocked + "the host's default boot entry can't be read, and a new menu might change it; apply --keep-generations can delete them"},
		"a container has none":             {[]change{keep(3), boots(""), func(f *GCInput) { f.Host.IsContainer = true }}, "delete [1 2 3] stale 0 spare []"},
		"an entry for one boot":            {[]change{keep(1), once}, blocked + oneBoot},
		"nothing is to be done":            {[]change{once}, onlySpare},
		"a specialisation boots":           {[]change{keep(1), boots("/gui")}, blocked + another},
		"the default is used up":           {[]change{keep(1), func(f *GCInput) { f.Host.SkipsDefault = true }}, blocked + another},
		"the installer will fail":          {[]change{keep(1), partition(99, "secrets /s6 /a", "missing /s6 /key")}, blocked + "the boot loader's installer needs the initrd secret /key, which is missing"},
		"but the default's installer runs": {[]change{keep(3), boots(system(5)), partition(99, "secrets /s6 /a", "missing /s6 /key")}, "delete [1 2 3] stale 0 spare []"},

		"nix-collect-garbage has left an entry": {[]change{stale}, "delete [] stale 1 spare [1 2 3 4]"},
		"the profile names the loader":          {[]change{stale, func(f *GCInput) { f.Host.NextBoot = "" }}, "delete [] stale 1 spare [1 2 3 4]"},
		"another loader boots":                  {[]change{stale, boots(system(5))}, onlySpare},
		"removing it could change the default":  {[]change{stale, once}, onlySpare + " the boot menu keeps the entries of deleted generations, because " + oneBoot},
		"the profile is no generation": {[]change{stale, func(f *GCInput) { f.Host.Current = 0 }},
			"delete [] stale 0 spare [] the boot menu keeps the entries of deleted generations, because the system profile leads to no generation; run apply first"},
	} {
		c := gc(tt.changes...)
		if got := summary(c); got != tt.want {
			t.Errorf("%s:\n got %q\nwant %q", name, got, tt.want)
		}
		if isIdle := !strings.HasPrefix(tt.want, "delete") || strings.HasPrefix(tt.want, "delete [] stale 0"); c.RewritesMenu() == isIdle {
			t.Errorf("%s: rewrites the menu: %t", name, c.RewritesMenu())
		}
	}
}

func TestGCVerifiesTheHost(t *testing.T) {
	c := gc(keep(3), boots(system(5)))
	for name, tt := range map[string]struct {
		entry   string
		deleted int
		want    string
	}{
		"all is well":           {system(5), 3, "<nil>"},
		"a generation survives": {system(5), 2, "generation 3 is still there"},
		"the default changes":   {system(6), 3, "the boot loader has changed the default entry from /s5 to /s6; run apply to correct that"},
		"it can't be read":      {"", 3, "the boot loader has changed the default entry from /s5 to an unreadable one; run apply to correct that"},
	} {
		if got := fmt.Sprint(c.Verify(tt.entry, sixGenerations()[tt.deleted:])); got != tt.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestWhetherBootStaysFull(t *testing.T) {
	const (
		otherFiles = "this leaves no room for another kernel in /boot; look for other files there"
		keptFiles  = "this leaves no room for another kernel in /boot, because the old generations that gc keeps take 10.5 MB"
	)
	oldInitrd := func(freeMiB int) change {
		return partition(freeMiB, "system /s1 1 /nix/store/kernel 10485760 /nix/store/1", "file 10485760 EFI/nixos/1.efi")
	}
	unknownInstaller := func(f *GCInput) { f.Host.Layout.Installers[system(6)] = bootmenu.Installer{} }
	for name, tt := range map[string]struct {
		changes  []change
		measured *int64
		want     string
	}{
		"there is one kernel":            {[]change{partition(7)}, nil, otherFiles},
		"a small one would fit":          {[]change{partition(9)}, nil, ""},
		"an old generation has another":  {[]change{oldInitrd(9)}, nil, keptFiles},
		"there is room beside it":        {[]change{oldInitrd(11)}, nil, ""},
		"gc deletes it":                  {[]change{oldInitrd(1), keep(2)}, nil, ""},
		"the measured room counts":       {[]change{partition(1)}, new(int64(200 << 20)), ""},
		"a preview without a forecast":   {[]change{partition(1), unknownInstaller}, nil, ""},
		"a measurement needs none":       {[]change{partition(99), unknownInstaller}, new(int64(0)), otherFiles},
		"gc is blocked":                  {[]change{partition(1), keep(1), boots("")}, new(int64(0)), otherFiles},
		"the partition can't be read":    {nil, new(int64(0)), ""},
		"/boot is on the store's volume": {[]change{partition(1), func(f *GCInput) { f.Host.Layout.Partitions[0].WithStore = true }}, nil, ""},
	} {
		if got := gc(tt.changes...).Shortage(tt.measured).Note(); got != tt.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestOldLeavesOutTheCurrentGeneration(t *testing.T) {
	if got := Old(sixGenerations(), 4); !slices.Equal(got, []int{1, 2, 3, 5, 6}) {
		t.Errorf("got %v", got)
	}
}
