package installers

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

var cases = flag.Int("cases", 30, "how many random hosts to compare")

func TestForecasts(t *testing.T) {
	if tooltest.Quick(t) {
		t.Skip("it runs the installers many times")
	}
	if os.Getenv("INSTALLERS_NAMESPACE") == "" {
		runInNamespace(t)
		return
	}
	outcomes := map[string]int{}
	kinds := []bootmenu.Kind{bootmenu.SystemdBoot, bootmenu.GRUB, bootmenu.SystemdBoot, bootmenu.GRUB, bootmenu.Extlinux}
	for seed := range *cases {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := machine{T: t, kind: kinds[seed%len(kinds)], esp: boot}
			outcomes[string(m.kind)+": "+m.compare(rand.New(rand.NewPCG(uint64(seed), 1)))]++
		})
	}
	for _, outcome := range slices.Sorted(maps.Keys(outcomes)) {
		t.Log(outcomes[outcome], outcome)
	}
}

func runInNamespace(t *testing.T) {
	if os.Getenv("RIG") != "required" && exec.CommandContext(t.Context(), "unshare", "--mount", "true").Run() != nil {
		t.Skip("it needs root, to mount file systems")
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run="+flag.Lookup("test.run").Value.String(), fmt.Sprint("-cases=", *cases))
	cmd.Env = append(os.Environ(), "INSTALLERS_NAMESPACE=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
}

func randomSystem(random *rand.Rand, name string) system {
	s := system{name: name, kernel: 30_000 * (1 + random.IntN(3)), initrd: 50_000 * (1 + random.IntN(6)), limit: random.IntN(4)}
	if random.IntN(3) == 0 {
		s.secret = fmt.Sprint("/run/key", random.IntN(2))
	}
	if random.IntN(4) == 0 {
		s.specialisation = &system{name: name + "-other", kernel: 20_000, initrd: s.initrd, secret: s.secret}
	}
	return s
}

// populate gives the machine generations, a boot menu, and some of the damage that hosts suffer. It returns the systems by generation.
func (m machine) populate(random *rand.Rand) map[int]string {
	systems, newest := map[int]string{}, 2+random.IntN(4)
	for number := 1; number <= newest; number++ {
		systems[number], _ = m.build(randomSystem(random, fmt.Sprint(number)))
		m.link(generationLink(number), systems[number])
	}
	m.link(profile, generationLink(newest))
	if out, err := m.install(bootmenu.Run{InstallerOf: systems[newest], Default: systems[newest]}); err != nil {
		m.Fatalf("the first installation: %v\n%s", err, out)
	}
	switch old := 1 + random.IntN(newest-1); random.IntN(6) {
	case 0:
		m.must(os.Remove(generationLink(old)))
		delete(systems, old)
	case 1:
		m.link(generationLink(old), storePath("gone"))
		delete(systems, old)
	case 2, 3:
		m.must(os.RemoveAll("/run/key0"))
	case 4:
		m.write(m.esp+"/loader/loader.tmp", "")
		m.write(m.esp+"/kernels/half.tmp", strings.Repeat("x", 40_000))
	}
	return systems
}

// compare makes a random change with about as much room as it should need, and says how that has ended.
func (m machine) compare(random *rand.Rand) string {
	m.mount("/nix", "64m")
	m.mount("/run", "1m")
	m.mount(boot, "4m")
	if m.kind == bootmenu.SystemdBoot && random.IntN(3) == 0 {
		m.esp = "/run/efi"
		m.mount(m.esp, "256k")
		m.must(os.Mkdir(m.esp+"/loader", 0o755)) // as bootctl install does
	}
	wanted, _ := m.build(randomSystem(random, "new"))
	systems := m.populate(random)
	numbers := slices.Sorted(maps.Keys(systems))
	old, newest := numbers[random.IntN(len(numbers))], numbers[len(numbers)-1]

	run := bootmenu.Run{InstallerOf: wanted, Default: systems[old]} // as before a trial boot
	plan := func(l bootmenu.Layout) bootmenu.Change { return l.SetDefault(run, old) }
	planned := true
	switch random.IntN(5) {
	case 0: // a deploy
		run.Default = wanted
	case 1: // a rollback
		run.InstallerOf = run.Default
	case 2: // gc
		plan = func(l bootmenu.Layout) bootmenu.Change { return l.DeleteGenerations(systems[newest], []int{old}) }
	case 3: // what nixos-rebuild --rollback does
		run.InstallerOf, planned = run.Default, false
		plan = func(l bootmenu.Layout) bootmenu.Change { return bootmenu.Change{Forecast: l.Predict(run)} }
	}

	l, _ := m.read(run.InstallerOf)
	block, room := l.Partitions[0].Block, plan(l).Rooms[0]
	// The forecast leaves out most of the text of a menu in one file.
	allowance := 3 * block
	if m.kind == bootmenu.SystemdBoot {
		allowance = 0
	}
	free := max(0, room.Needs+[]int64{-block, -room.Needs / 2, allowance, allowance, 500_000}[random.IntN(5)])
	m.write(boot+"/filler", strings.Repeat("x", int(room.Free-free)))
	l, _ = m.read(run.InstallerOf)
	change := plan(l)
	m.prepare(l, change)
	out, err := m.install(change.Run)
	after, boots := m.read(run.InstallerOf)

	room, _ = change.Tightest()
	fails := change.LacksRoom() || change.MissingSecret != ""
	if fails != (err != nil) {
		m.Fatalf("expected the problem %q with %+v, got %v\n%s", change.Problem(), room, err, out)
	}
	switch {
	case fails && boots == "":
		return "fails as predicted, and leaves nothing to boot"
	case fails && change.MissingSecret != "":
		return "lacks a secret, as predicted"
	case fails:
		return "lacks room, as predicted"
	}
	if got, want := contents(after), contents(change.After); !slices.Equal(got, want) {
		m.Errorf("expected\n%s\ngot\n%s", strings.Join(want, "\n"), strings.Join(got, "\n"))
	}
	// Without a default in loader.conf, the hashes of their entries decide between a system and its specialisation.
	tied := change.Boots != change.Default && slices.Contains(l.Systems[change.Boots].Specialisations, boots)
	switch {
	case (boots != change.Boots && !tied) || (planned && boots != change.Default):
		m.Errorf("asked for the default %s, expected %s, got %s", change.Default, change.Boots, boots)
	case boots != change.Default:
		return "boots another system, as predicted"
	case change.NewGeneration:
		return "succeeds with a new generation"
	case len(change.DeleteFirst) > 0:
		return "succeeds after kernels were deleted first"
	}
	return "succeeds"
}

// prepare does what a change asks for before its run.
func (m machine) prepare(before bootmenu.Layout, change bootmenu.Change) {
	for _, g := range before.Generations {
		if !slices.Contains(change.After.Generations, g) {
			m.must(os.Remove(generationLink(g.Number)))
		}
	}
	if change.After.Current > before.Current {
		m.link(generationLink(change.After.Current), change.Default)
	}
	m.link(profile, generationLink(change.After.Current))
	for _, path := range change.DeleteFirst {
		m.must(os.Remove(path))
	}
}

// contents lists the files and entries of all partitions.
func contents(l bootmenu.Layout) (all []string) {
	for _, p := range l.Partitions {
		for name := range p.Files {
			all = append(all, p.Folder+"/"+name)
		}
		for _, e := range p.Entries {
			all = append(all, fmt.Sprint(e.Generation, " ", e.System))
		}
	}
	slices.Sort(all)
	return all
}
