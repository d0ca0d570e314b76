package boots

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/toplevels"
)

// bootTimeout bounds one start, which takes five seconds of processor time without KVM.
const bootTimeout = 5 * time.Minute

// A machine is a NixOS host as far as its boot loader goes: a store with systems, their
// profile, /boot and the firmware's variables.
type machine struct {
	parts
	// root has nix, boot and sys/firmware/efi/efivars: what the program is shown as the host's root.
	root string
	disk disk
	// nvram is empty for a machine with a BIOS.
	nvram nvram
	// layout is the LOADER of install-boot-loader.
	layout string
	// systems leads from a system's name, such as "3" or "3 quiet", to its toplevel.
	systems map[string]string
	// profile is the toplevel that the loader was last installed for.
	profile string
}

// places are the lines by which nixpkgs' installers name the folder that they write, by the first word of a layout.
var places = map[string]string{
	"grub":     "<attr name=\"bootPath\">\n<string value=\"/boot\" />\n",
	"extlinux": "/extlinux-conf-builder.sh -d '/boot'\n",
	"systemd":  "EFI_SYS_MOUNT_POINT = Path(\"/boot\")\nBOOT_MOUNT_POINT = Path(\"/boot\")\n",
}

// newMachine makes one without any generation. An EFI machine gets the loader's file.
func newMachine(p parts, dir, layout, efi string) (*machine, error) {
	m := &machine{parts: p, root: filepath.Join(dir, "root"), disk: disk(filepath.Join(dir, "disk")), layout: layout, systems: map[string]string{}}
	for _, path := range []string{"nix/store", "nix/var/nix/profiles", "boot"} {
		if err := os.MkdirAll(filepath.Join(m.root, path), 0o755); err != nil {
			return nil, err
		}
	}
	boot := filepath.Join(m.root, "boot")
	switch {
	case layout == "extlinux":
		return m, nil
	case efi == "":
		modules := os.DirFS(grubModules)
		return m, os.CopyFS(filepath.Join(boot, "grub/i386-pc"), modules)
	}
	m.nvram = nvram(filepath.Join(dir, "nvram"))
	return m, errors.Join(
		copyFile("/usr/share/OVMF/OVMF_VARS_4M.fd", string(m.nvram)),
		copyFile(efi, filepath.Join(boot, "EFI/BOOT/BOOTX64.EFI")),
	)
}

func copyFile(from, to string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.WriteFile(to, data, 0o644)
}

// storePath is a path as Nix names it. All generations of a flake can have one name.
func storePath(seed, name string) string {
	hash := sha256.Sum256([]byte(seed))
	return fmt.Sprintf("/nix/store/%x-%s", hash[:16], name)
}

// add makes a generation, whose name is its number, with specialisations.
func (m *machine) add(name string, specialisations ...string) error {
	for _, s := range specialisations {
		if err := m.system(name+" "+s, nil); err != nil {
			return err
		}
	}
	if err := m.system(name, specialisations); err != nil {
		return err
	}
	profile := filepath.Join(m.root, "nix/var/nix/profiles/system")
	link := "system-" + name + "-link"
	if err := os.Symlink(m.systems[name], filepath.Join(filepath.Dir(profile), link)); err != nil {
		return err
	}
	if err := os.Remove(profile); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return os.Symlink(link, profile)
}

// system makes a toplevel, as far as the scripts that write /boot look at one.
func (m *machine) system(name string, specialisations []string) error {
	const version = "26.11.20260701.5880666"
	toplevel := storePath("system "+name, "nixos-system-web1-"+version)
	kernel, initrd := storePath("kernel", "linux-6.12.1")+"/bzImage", storePath("initrd", "initrd-linux-6.12.1")+"/initrd"
	// boot.consoleLogLevel is 4 by default; with 7 the kernel says how it was called.
	params := []string{"console=ttyS0", "loglevel=7", "lsm=landlock,yama,bpf"}
	in := func(path string) string { return filepath.Join(m.root, path) }
	if _, err := os.Stat(in(kernel)); err != nil {
		// The kernel is stopped before it looks into the initial RAM disk, which can be any file.
		if err := errors.Join(copyFile(m.kernel, in(kernel)), copyFile("/etc/os-release", in(initrd))); err != nil {
			return err
		}
	}
	if err := errors.Join(os.MkdirAll(in(toplevel+"/specialisation"), 0o755), os.MkdirAll(in(toplevel+"/bin"), 0o755)); err != nil {
		return err
	}
	type spec = map[string]any
	boot := func(toplevel string) spec {
		return spec{"org.nixos.bootspec.v1": spec{
			"init": toplevel + "/init", "initrd": initrd, "kernel": kernel, "kernelParams": params,
			"label": "NixOS Zokor " + version + " (Linux 6.12.1)", "system": "x86_64-linux", "toplevel": toplevel,
		}, "org.nixos.specialisation.v1": spec{}}
	}
	document, children := boot(toplevel), spec{}
	for _, s := range specialisations {
		child := m.systems[name+" "+s]
		children[s] = boot(child)
		if err := os.Symlink(child, in(toplevel+"/specialisation/"+s)); err != nil {
			return err
		}
	}
	document["org.nixos.specialisation.v1"] = children
	bootSpec, err := json.Marshal(document)
	if err != nil {
		return err
	}
	loader, _, _ := strings.Cut(m.layout, "-")
	for file, text := range map[string]string{
		"bin/switch-to-configuration": "export INSTALL_BOOTLOADER='" + toplevel + "/bin/install'\n", "bin/install": places[loader],
		"init": "#!/bin/sh\n", "kernel-params": strings.Join(params, " "), "nixos-version": version, "boot.json": string(bootSpec),
	} {
		if err := os.WriteFile(in(toplevel+"/"+file), []byte(text), 0o755); err != nil {
			return err
		}
	}
	m.systems[name] = toplevel
	return errors.Join(os.Symlink(kernel, in(toplevel+"/kernel")), os.Symlink(initrd, in(toplevel+"/initrd")))
}

// installBootLoader writes /boot with a system as the default, as switch-to-configuration does.
// The script of the stand-in systems does it, or the program that the environment's
// INSTALL_BOOT_LOADER names: nixpkgs' own, say. Both find /nix and /boot where a host has them.
func (m *machine) installBootLoader(ctx context.Context, name string) error {
	m.profile = m.systems[name]
	script := filepath.Join(filepath.Dir(m.root), "install-boot-loader")
	if other := os.Getenv("INSTALL_BOOT_LOADER"); other != "" {
		script = other
	} else if text, err := fs.ReadFile(toplevels.Tree, "host/install-boot-loader.sh"); err != nil {
		return err
	} else if err := os.WriteFile(script, text, 0o755); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "unshare", "--mount", "sh", "-ec", `
		mkdir -p /nix /boot
		mount --bind "$1/nix" /nix
		mount --bind "$1/boot" /boot
		exec "$2" "$3"`, "sh", m.root, script, m.systems[name])
	cmd.Env = append(os.Environ(), "LOADER="+m.layout, "LOADER_TIMEOUT=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("writing /boot: %w\n%s", err, out)
	}
	return nil
}

// name is the system's, for people; a toplevel that is none of the machine's stays one.
func (m *machine) name(toplevel string) string {
	for name, path := range m.systems {
		if path == toplevel {
			return name
		}
	}
	return toplevel
}

// entry is the file of systemd-boot's entry for a system.
func (m *machine) entry(system string) (string, error) {
	files, err := filepath.Glob(filepath.Join(m.root, "boot/loader/entries/*.conf"))
	if err != nil {
		return "", err
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return "", err
		}
		if strings.Contains(string(text), "init="+m.systems[system]+"/init") {
			return file, nil
		}
	}
	return "", fmt.Errorf("no boot entry for system %q among %q", system, files)
}

// files are those under /boot that decide what starts, to explain a failure.
func (m *machine) files() string {
	out, err := exec.Command("sh", "-c", `cd "$1" && exec tail -n 40 grub/grub.cfg grub/grubenv loader/loader.conf loader/entries/* 2>/dev/null`, "sh", filepath.Join(m.root, "boot")).Output()
	if err != nil && len(out) == 0 {
		return err.Error()
	}
	return string(out)
}

// showVariables puts the firmware's variables where the kernel shows them.
func (m *machine) showVariables() error {
	if m.nvram == "" {
		return nil
	}
	dir := filepath.Join(m.root, "sys/firmware/efi/efivars")
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	files, err := m.nvram.loader()
	if err != nil {
		return err
	}
	for name, value := range files {
		if err := os.WriteFile(filepath.Join(dir, name+"-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f"), value, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// The kernel says it with its first lines, which is all that is needed of it.
var startedWith = regexp.MustCompile(`\] Kernel command line: (?:.* )?init=(\S+)/init[ \r]`)

// boot starts the machine and returns the toplevel whose init the kernel is to run.
func (m *machine) boot(ctx context.Context) (string, error) {
	boot := filepath.Join(m.root, "boot")
	if err := m.disk.write(ctx, boot); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, bootTimeout, fmt.Errorf("no kernel started within %v", bootTimeout))
	defer cancel()
	// GRUB gets a BIOS, which is up in a second where UEFI takes three; grub.cfg is the same for both.
	// KVM is not asked for: where it is offered and doesn't work, qemu hangs.
	args := []string{"-machine", "pc", "-accel", "tcg", "-m", "512", "-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot",
		"-drive", "if=virtio,format=raw,file=" + string(m.disk)}
	switch {
	case m.nvram != "":
		args = append(args, "-drive", "if=pflash,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE_4M.fd",
			"-drive", "if=pflash,format=raw,file="+string(m.nvram))
	case m.layout == "extlinux":
		args = append(args, "-bios", "/usr/lib/u-boot/qemu-x86/u-boot.rom")
	}
	cmd := exec.CommandContext(ctx, "qemu-system-x86_64", args...)
	// qemu writes everything out then.
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 10 * time.Second
	output, err := cmd.StdoutPipe()
	if err != nil {
		return "", err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return "", err
	}
	toplevel := ""
	var console strings.Builder
	for lines := bufio.NewReader(output); toplevel == "" && err == nil; {
		var line string
		line, err = lines.ReadString('\n')
		console.WriteString(line)
		if found := startedWith.FindStringSubmatch(line); found != nil {
			toplevel = found[1]
		}
	}
	why := context.Cause(ctx)
	cancel()
	if err := cmd.Wait(); toplevel == "" {
		return "", fmt.Errorf("starting the machine: %w; its console:\n%q", cmp.Or(why, err, errors.New("it went off")), console.String())
	}
	return toplevel, m.disk.read(context.WithoutCancel(ctx), boot)
}
