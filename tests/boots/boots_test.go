package boots

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/probe"
)

// A start is what is done to a machine and the system that it starts then; want is
// empty where the hash of an entry's text decides, which has this machine's id and the date.
type start struct {
	what string
	do   func(context.Context, *machine) error
	want string
}

// TestBoots asks the program which system a machine will start, starts it, and compares.
func TestBoots(t *testing.T) {
	if os.Getenv("BOOTS") == "" {
		t.Skip("it starts many machines: make boots")
	}
	p, err := prepare(t.Context(), os.Stderr)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Printf("systemd-boot is %s, that of this Debian %s\n", version(t, p.loader), version(t, p.oldLoader))
	for _, tt := range []struct {
		name, layout, efi string
		starts            []start
	}{
		{"GRUB", "grub", "", []start{
			{"three generations", deploy("1", "2", "3"), "3"},
			{"rolled back", choose("2"), "2"},
			{"grub-reboot to generation 1", grubReboot("1>2"), "1"},
			{"the start after that", nil, "2"},
		}},
		{"GRUB with specialisations", "grub", "", []start{
			{"two generations", deploy("1 quiet", "2 quiet loud"), "2"},
			{"rolled back", choose("1"), "1"},
			{"a specialisation chosen", choose("2 quiet"), "2 quiet"},
		}},
		{"extlinux by U-Boot", "extlinux", "", []start{
			{"three generations", deploy("1", "2", "3"), "3"},
			{"rolled back", choose("2"), "2"},
		}},
		{"systemd-boot", "systemd-boot", p.loader, []start{
			{"three generations", deploy("1", "2", "3 quiet"), "3"},
			{"rolled back", choose("2"), "2"},
			{"a specialisation chosen", choose("3 quiet"), "3 quiet"},
			{"chosen for one start", setVariable("LoaderEntryOneShot", "1"), "1"},
			{"the start after that", nil, "3 quiet"},
			{"chosen in the menu for good", setVariable("LoaderEntryDefault", "1"), "1"},
			{"deployed all the same", deploy("4"), "1"},
		}},
		{"systemd-boot of this Debian", "systemd-boot", p.oldLoader, []start{
			{"ten generations", deploy("1", "2", "3", "4", "5", "6", "7", "8", "9", "10"), "10"},
			{"rolled back", choose("2"), "2"},
			{"a pattern", loaderConf("default nixos-*"), "10"},
		}},
		{"systemd-boot with other defaults", "systemd-boot", p.loader, []start{
			{"a default whose kernel is gone", all(deploy("1", "2", "3", "4", "5", "6", "7", "8", "9", "10"), choose("4"), loseKernel("4")), "10"},
			{"a pattern", loaderConf("default nixos-*"), "10"},
			{"a default without its entry", loaderConf("default nixos-gone.conf"), "10"},
			{"the one chosen last, and none was", loaderConf("default @saved"), "10"},
			{"the one chosen last", setVariable("LoaderEntryLastBooted", "3"), "3"},
		}},
		{"systemd-boot with boot counting", "systemd-boot-counting", p.loader, []start{
			{"a first generation", deploy("1"), "1"},
			{"it came up", bless("1"), "1"},
			{"a second one", deploy("2"), "2"},
			{"its second try", nil, "2"},
			{"its third try", nil, "2"},
			{"all tries used up", nil, "1"},
			{"a third one", deploy("3 quiet"), "3"},
			{"it came up", bless("3"), "3"},
			{"rolled back to one without tries", choose("2"), ""},
			{"rolled back to a good one", choose("1"), "1"},
			{"another one chosen in the menu for good", setVariable("LoaderEntryDefault", "3"), "1"},
		}},
		{"systemd-boot with boot counting where nothing comes up", "systemd-boot-counting", p.loader, []start{
			{"two generations without tries", all(deploy("1", "2"), spend("1"), spend("2")), "2"},
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			m, err := newMachine(p, t.TempDir(), tt.layout, tt.efi)
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range tt.starts {
				if s.do != nil {
					if err := s.do(t.Context(), m); err != nil {
						t.Fatalf("%s: %v", s.what, err)
					}
				}
				said := m.name(says(t, m))
				toplevel, err := m.boot(t.Context())
				if err != nil {
					t.Fatalf("%s: %v", s.what, err)
				}
				started := m.name(toplevel)
				fmt.Printf("%-56s %-52s said %-8s started %s\n", tt.name, s.what, cmp.Or(said, "nothing"), started)
				if said != started {
					t.Errorf("%s: the program said that %q starts; %q did. /boot before the next start:\n%s", s.what, said, started, m.files())
				}
				if s.want != "" && started != s.want {
					t.Errorf("%s: %q started, want %q: the case doesn't try what it is for", s.what, started, s.want)
				}
			}
		})
	}
}

// says is the system that the program takes for the machine's next one.
func says(t *testing.T, m *machine) string {
	t.Helper()
	if err := m.showVariables(); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("sh", "-c", probe.BootEntry(m.root, m.profile)).CombinedOutput()
	if err != nil {
		t.Fatalf("reading the boot entry: %v\n%s", err, out)
	}
	for line := range strings.Lines(string(out)) {
		if entry, ok := strings.CutPrefix(line, "boot-entry "); ok {
			return strings.TrimSpace(entry)
		}
	}
	return ""
}

// deploy adds generations, each "NUMBER SPECIALISATION...", and makes each the default in turn.
func deploy(generations ...string) func(context.Context, *machine) error {
	return func(ctx context.Context, m *machine) error {
		for _, g := range generations {
			words := strings.Fields(g)
			if err := m.add(words[0], words[1:]...); err != nil {
				return err
			}
			if err := m.installBootLoader(ctx, words[0]); err != nil {
				return err
			}
		}
		return nil
	}
}

// choose makes a system that is there the default, as its switch-to-configuration does.
func choose(name string) func(context.Context, *machine) error {
	return func(ctx context.Context, m *machine) error { return m.installBootLoader(ctx, name) }
}

func all(steps ...func(context.Context, *machine) error) func(context.Context, *machine) error {
	return func(ctx context.Context, m *machine) error {
		for _, step := range steps {
			if err := step(ctx, m); err != nil {
				return err
			}
		}
		return nil
	}
}

func grubReboot(entry string) func(context.Context, *machine) error {
	return func(ctx context.Context, m *machine) error {
		env := filepath.Join(m.root, "boot/grub/grubenv")
		return exec.CommandContext(ctx, "grub-editenv", env, "set", "next_entry="+entry).Run()
	}
}

var counter = regexp.MustCompile(`\+[0-9]+(-[0-9]+)?\.conf$`)

// setVariable sets a variable of systemd-boot to the ID of a system's entry, or unsets it.
func setVariable(name, system string) func(context.Context, *machine) error {
	return func(_ context.Context, m *machine) error {
		if system == "" {
			return m.nvram.set(name, "")
		}
		file, err := m.entry(system)
		if err != nil {
			return err
		}
		return m.nvram.set(name, counter.ReplaceAllString(filepath.Base(file), ".conf"))
	}
}

// bless takes the counter from an entry's name, as systemd-bless-boot does after a good start.
func bless(system string) func(context.Context, *machine) error { return rename(system, ".conf") }

// spend leaves an entry no more tries.
func spend(system string) func(context.Context, *machine) error { return rename(system, "+0-3.conf") }

func rename(system, end string) func(context.Context, *machine) error {
	return func(_ context.Context, m *machine) error {
		file, err := m.entry(system)
		if err != nil {
			return err
		}
		if !counter.MatchString(file) {
			return fmt.Errorf("%s has no boot counter", file)
		}
		return os.Rename(file, counter.ReplaceAllString(file, end))
	}
}

// loseKernel lets an entry name a kernel that is not there.
func loseKernel(system string) func(context.Context, *machine) error {
	return func(_ context.Context, m *machine) error {
		file, err := m.entry(system)
		if err != nil {
			return err
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		return os.WriteFile(file, regexp.MustCompile(`(?m)^linux .*`).ReplaceAll(text, []byte("linux /EFI/nixos/gone.efi")), 0o644)
	}
}

// loaderConf replaces what loader.conf says of the default.
func loaderConf(line string) func(context.Context, *machine) error {
	return func(_ context.Context, m *machine) error {
		return os.WriteFile(filepath.Join(m.root, "boot/loader/loader.conf"), []byte("timeout 0\n"+line+"\nconsole-mode keep\n"), 0o644)
	}
}

// version is what a systemd-boot says of itself.
func version(t *testing.T, path string) string {
	t.Helper()
	program, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`LoaderInfo: systemd-boot (\S+)`).FindSubmatch(program)
	if found == nil {
		t.Fatalf("%s is no systemd-boot", path)
	}
	return string(found[1])
}
