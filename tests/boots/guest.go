package boots

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/toplevels"
)

//go:embed guest
var guestFiles embed.FS

// A setup says how a guest boots.
type setup struct {
	// loader is "grub", started by a BIOS, or "systemd-boot".
	loader string
	// bootFS is the file system of /boot: "vfat", "btrfs", or empty if /boot is a folder of the root file system.
	bootFS string
	// wiped puts the root file system in memory. Only /nix and /boot outlive a boot then.
	wiped bool
	// systemdInitrd starts systemd in the initrd.
	systemdInitrd bool
}

// A base is what all guests share.
type base struct {
	parts
	// debian is the rig's root file system, and usr a disk image of its /usr.
	debian, usr string
	// program is deploy-ssh.
	program string
}

// newBase builds the program and the image in dir.
func newBase(ctx context.Context, dir string, log io.Writer) (base, error) {
	if err := rig.Install(ctx, log); err != nil {
		return base{}, err
	}
	p, err := prepare(ctx, log)
	if err != nil {
		return base{}, err
	}
	debian, err := rig.Root(ctx, suite, log)
	if err != nil {
		return base{}, err
	}
	b := base{parts: p, debian: debian, usr: filepath.Join(dir, "usr"), program: filepath.Join(dir, "deploy-ssh")}
	if err := makeExt4(ctx, b.usr, 0, rootSize, filepath.Join(debian, "usr")); err != nil {
		return base{}, err
	}
	if err := run(ctx, io.Discard, "debugfs", "-w", "-R", "write "+filepath.Join(p.dir, "bootctl")+" bin/bootctl", b.usr); err != nil {
		return base{}, err
	}
	return b, run(ctx, log, "go", "build", "-ldflags=-s -w", "-o", b.program, "github.com/deploy-ssh/deploy-ssh/cmd/deploy-ssh")
}

// A guest is a machine in qemu that boots all the way to systemd and sshd, so that the program can deploy to it.
// Its SSH port is forwarded from the loopback address, and it can reach nothing itself.
type guest struct {
	base
	setup
	// dir has the disks, the keys, the console's log and the deployer's files.
	dir  string
	port int
	// systems leads from the names in guest/systems.nix to toplevels. All are in the guest's store from the start.
	systems map[string]string
	// running starts qemu for each boot, until cut is called.
	running conc.WaitGroup
	cut     context.CancelFunc
	// forgets makes the firmware lose systemd-boot's one-time entry at each reboot.
	forgets atomic.Bool
}

// newGuest installs the system "first" on new disks in dir.
func newGuest(ctx context.Context, b base, s setup, dir string) (*guest, error) {
	g := &guest{base: b, setup: s, dir: dir, systems: map[string]string{}}
	for _, step := range []func(context.Context) error{g.makeKeys, g.buildSystems, g.install, g.makeDisks} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	g.port = listener.Addr().(*net.TCPAddr).Port
	if err := listener.Close(); err != nil {
		return nil, err
	}
	return g, g.writeFlake()
}

func (g *guest) path(name string) string { return filepath.Join(g.dir, name) }

func (g *guest) makeKeys(ctx context.Context) error {
	return run(ctx, io.Discard, "sh", "-ec", `
		cd "$1"
		ssh-keygen -q -t ed25519 -N '' -f host-key
		ssh-keygen -q -t ed25519 -N '' -f key
		echo "guest $(cat host-key.pub)" >known-hosts`, "sh", g.dir)
}

func (g *guest) buildSystems(ctx context.Context) error {
	files, err := fs.Sub(guestFiles, "guest")
	if err != nil {
		return err
	}
	err = errors.Join(
		os.CopyFS(g.path("source"), files),
		os.CopyFS(g.path("source/toplevels"), toplevels.Tree),
		os.MkdirAll(g.path("root/nix"), 0o755),
		os.MkdirAll(g.path("home/flake"), 0o755),
	)
	if err != nil {
		return err
	}
	key, err := os.ReadFile(g.path("key.pub"))
	if err != nil {
		return err
	}
	modules, params := "common", "guest.root=/dev/vda1"
	if g.bootFS != "" {
		params = "guest.root=/dev/vdc guest.boot=" + g.bootFS + ":/dev/vda1"
	}
	if g.wiped {
		params += " guest.wipe"
	}
	if g.systemdInitrd {
		params += " guest.systemd"
	}
	if g.loader == "systemd-boot" {
		modules += " efi"
	}
	if g.bootFS == "btrfs" {
		modules += " btrfs"
	}
	build := g.onDeployer(ctx, "nix-build", g.path("source/systems.nix"), "--quiet", "--no-out-link", "--max-jobs", "2",
		"--argstr", "parts", g.parts.dir, "--argstr", "key", string(key), "--argstr", "loader", g.loader,
		"--argstr", "modules", modules, "--argstr", "layout", params, "--argstr", "installer", os.Getenv("GUEST_INSTALLER"))
	out, err := output(build)
	if err != nil {
		return fmt.Errorf("building the systems: %w", err)
	}
	folder := filepath.Join(g.path("root"), strings.TrimSpace(out))
	links, err := os.ReadDir(folder)
	if err != nil {
		return err
	}
	for _, link := range links {
		g.systems[link.Name()], err = os.Readlink(filepath.Join(folder, link.Name()))
		if err != nil {
			return err
		}
	}
	return nil
}

// install does what grub-install or bootctl install does, and then what nixos-install does.
func (g *guest) install(ctx context.Context) error {
	var err error
	if g.loader == "grub" {
		err = errors.Join(
			os.CopyFS(g.path("root/boot/grub/i386-pc"), os.DirFS(grubModules)),
			run(ctx, io.Discard, "grub-editenv", g.path("root/boot/grub/grubenv"), "create"),
		)
	} else {
		err = errors.Join(
			copyFile("/usr/share/OVMF/OVMF_VARS_4M.fd", g.path("nvram")),
			copyFile(g.parts.loader, g.path("root/boot/EFI/BOOT/BOOTX64.EFI")),
		)
	}
	if err != nil {
		return err
	}
	return run(ctx, io.Discard, "unshare", "--mount", "sh", g.path("source/install.sh"), g.path("root"), g.debian, g.systems["first"])
}

func (g *guest) makeDisks(ctx context.Context) error {
	first, root, boot := disk(g.path("disk")), g.path("root"), g.path("boot")
	if g.bootFS == "" {
		// The stand-ins' grub.cfg names its kernels as if /boot were a partition.
		if err := os.Symlink("boot/kernels", g.path("root/kernels")); err != nil {
			return err
		}
		return first.writeExt4(ctx, root)
	}
	if err := errors.Join(os.Rename(g.path("root/boot"), boot), os.Mkdir(g.path("root/boot"), 0o755)); err != nil {
		return err
	}
	if err := makeExt4(ctx, g.path("root-disk"), 0, rootSize, root); err != nil {
		return err
	}
	if g.bootFS == "btrfs" {
		return first.writeBtrfs(ctx, boot)
	}
	return first.write(ctx, boot)
}

// powerOn starts the guest. Each boot gets a new qemu, because after a reset qemu 7.2 emulates many times slower.
func (g *guest) powerOn(ctx context.Context) {
	// KVM is not asked for: where it is offered and doesn't work, qemu hangs.
	args := []string{
		"-machine", "pc", "-accel", "tcg", "-cpu", "qemu64,+rdrand", "-m", "512", "-nodefaults", "-display", "none", "-no-reboot",
		"-chardev", "file,id=console,append=on,path=" + g.path("console"), "-serial", "chardev:console",
		"-netdev", fmt.Sprintf("user,id=net,restrict=on,ipv6=off,hostfwd=tcp:127.0.0.1:%d-:22", g.port),
		"-device", "virtio-net-pci,netdev=net,romfile=",
		// What the guest has written outlives a killed qemu in this machine's cache, so no flush is needed.
		"-drive", "if=virtio,format=raw,cache=unsafe,file=" + g.path("disk"),
		"-drive", "if=virtio,format=raw,readonly=on,file=" + g.usr,
	}
	if g.bootFS != "" {
		args = append(args, "-drive", "if=virtio,format=raw,cache=unsafe,file="+g.path("root-disk"))
	}
	if g.loader == "systemd-boot" {
		args = append(args, "-drive", "if=pflash,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE_4M.fd",
			"-drive", "if=pflash,format=raw,file="+g.path("nvram"))
	}
	ctx, g.cut = context.WithCancel(ctx)
	g.running.Go(func() {
		for ctx.Err() == nil {
			if g.forgets.Load() {
				if err := nvram(g.path("nvram")).set("LoaderEntryOneShot", ""); err != nil {
					fmt.Fprintln(os.Stderr, err)
					return
				}
			}
			qemu := exec.CommandContext(ctx, "qemu-system-x86_64", args...)
			qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
			if out, err := qemu.CombinedOutput(); err != nil && ctx.Err() == nil {
				fmt.Fprintf(os.Stderr, "qemu: %v\n%s", err, out)
				return
			}
		}
	})
}

// powerOff pulls the plug: the guest loses all that it has not written to its disks.
func (g *guest) powerOff() {
	g.cut()
	g.running.Wait()
}

// console is all that the guest has printed in all of its boots.
func (g *guest) console() string {
	text, _ := os.ReadFile(g.path("console")) // qemu may not have made it yet
	return string(text)
}

// boots names the systems whose kernels have started, according to a part of the console.
func (g *guest) boots(console string) []string {
	var names []string
	for _, found := range startedWith.FindAllStringSubmatch(console, -1) {
		names = append(names, g.name(found[1]))
	}
	return names
}

// name is that of a system; a toplevel that is none of the guest's stays one.
func (g *guest) name(toplevel string) string {
	for name, path := range g.systems {
		if path == toplevel {
			return name
		}
	}
	return toplevel
}

// sh runs a script on the guest, over an SSH connection of its own.
func (g *guest) sh(ctx context.Context, script string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, bootTimeout)
	defer cancel()
	ssh := exec.CommandContext(ctx, "ssh", "-F", "/dev/null", "-i", g.path("key"), "-p", fmt.Sprint(g.port),
		"-o", "BatchMode=yes", "-o", "IdentitiesOnly=yes", "-o", "ConnectTimeout=5", "-o", "ServerAliveInterval=10",
		"-o", "HostKeyAlias=guest", "-o", "UserKnownHostsFile="+g.path("known-hosts"), "root@127.0.0.1", "sh")
	ssh.Stdin = strings.NewReader(script)
	return output(ssh)
}

// A state is what guest/state.sh reads, with the names of systems.
type state struct {
	running, booted, profile, defaultEntry string
	leftovers                              []string
}

// state waits until the guest has booted, and reads it.
func (g *guest) state(ctx context.Context) (state, error) {
	script, err := guestFiles.ReadFile("guest/state.sh")
	if err != nil {
		return state{}, err
	}
	var out string
	answered := await(ctx, func() bool {
		out, err = g.sh(ctx, string(script))
		return err == nil
	})
	if !answered {
		return state{}, fmt.Errorf("the guest doesn't answer: %w", err)
	}
	var s state
	for line := range strings.Lines(out) {
		switch key, value, _ := strings.Cut(strings.TrimSpace(line), " "); key {
		case "running":
			s.running = g.name(value)
		case "booted":
			s.booted = g.name(value)
		case "profile":
			s.profile = g.name(value)
		case "default":
			s.defaultEntry = g.name(value)
		default:
			s.leftovers = append(s.leftovers, value)
		}
	}
	return s, nil
}

// await reports whether a condition becomes true within the time that a boot may take.
func await(ctx context.Context, condition func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, bootTimeout)
	defer cancel()
	for !condition() {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(200 * time.Millisecond):
		}
	}
	return true
}

// output runs a command and returns its standard output. An error has its standard error.
func output(cmd *exec.Cmd) (string, error) {
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%w\n%s", err, exit.Stderr)
	}
	return string(out), err
}
