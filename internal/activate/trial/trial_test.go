package trial

import (
	"context"
	"encoding/base64"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func armScript() string { return Scripts.Program("loader.sh", nil).Call("arm_trial").String() }

// tree is the files of a host that boots the system "old" and has the system "new". tests/boots has real machines.
type tree struct {
	t         *testing.T
	root, new string
}

const efivars = "sys/firmware/efi/efivars/"

func newTree(t *testing.T, loader string) tree {
	h := tree{t: t, root: t.TempDir()}
	h.new = h.root + "/nix/store/new"
	for _, system := range []string{"old", "new", "booted"} {
		for _, file := range []string{"kernel", "initrd", "init", "bin/switch-to-configuration"} {
			h.write("nix/store/"+system+"/"+file, system+" "+file)
		}
		h.write("nix/store/"+system+"/kernel-params", "quiet panic=3")
		h.link("nix/store/"+system+"/systemd", "/nix/store/x-systemd-257.1")
	}
	h.link("nix/var/nix/profiles/system", h.root+"/nix/store/old")
	h.link("run/booted-system", h.new)
	h.path("nix/var/nix/gcroots/other")
	h.program("systemctl", "exit 3")
	h.program("ip", "")
	h.write("proc/cmdline", "init=/old/init quiet")
	init := "init=" + h.root + "/nix/store/old/init"
	if loader == "grub" {
		h.write("boot/grub/grub.cfg", "save_env next_entry\nset default=0\nmenuentry \"NixOS\" {\n  linux /k "+init+"\n}\n")
		h.write("sys/dev/block/8:1/partition", "1")
		h.program("findmnt", "echo ext4 8:1")
		return h
	}
	h.write("boot/loader/loader.conf", "default nixos-1.conf\n")
	h.write("boot/loader/entries/nixos-1.conf", "linux /k\noptions "+init+"\n")
	h.write("boot/k", "MZ")
	h.write(efivars+"LoaderInfo-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f", "0000systemd-boot 257")
	h.write("proc/mounts", "efivarfs /sys/firmware/efi/efivars efivarfs rw,nosuid 0 0\n")
	h.program("bootctl", `[ "$1" = set-oneshot ] || exit 2
file=$root/`+efivars+`LoaderEntryOneShot-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f
if [ -n "$2" ]; then printf '0000%s' "$2" >"$file"; else rm "$file"; fi`)
	return h
}

func (h tree) path(name string) string {
	path := filepath.Join(h.root, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		h.t.Fatal(err)
	}
	return path
}

func (h tree) write(name, text string) {
	// A process that another test starts meanwhile would keep the file open, and Linux doesn't run an open file.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(h.path(name), []byte(text), 0o755); err != nil {
		h.t.Fatal(err)
	}
}

func (h tree) link(name, target string) {
	_ = os.Remove(h.path(name)) // most are new
	if err := os.Symlink(target, h.path(name)); err != nil {
		h.t.Fatal(err)
	}
}

func (h tree) system(name string) string { return h.root + "/nix/store/" + name }

func (h tree) program(name, text string) { h.write("bin/"+name, "#!/bin/sh\n"+text+"\n") }

func (h tree) Run(ctx context.Context, s remote.Script) error {
	var words strings.Builder
	cmd := exec.CommandContext(ctx, "sh", "-c", s.Text)
	cmd.Env = append(os.Environ(), "root="+h.root, "PATH="+h.root+"/bin:"+os.Getenv("PATH"))
	cmd.Stdout, cmd.Stderr = s.Output, &words
	if cmd.Run() != nil {
		return &remote.ExitError{Doing: s.Doing, Words: words.String()}
	}
	return nil
}

func (h tree) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h tree) stage(timer time.Duration) error {
	return Stage(h.t.Context(), h, Boot{ID: "run-1", Toplevel: h.new, Fallback: h.system("old"), Timer: timer}, time.Minute)
}

func (h tree) arm() { h.must(h.Run(h.t.Context(), remote.Script{Text: armScript()})) }

// files are the contents of all that a trial boot may write to.
func (h tree) files() map[string]string {
	all := map[string]string{}
	for _, dir := range []string{"boot", "sys", "nix/var"} {
		h.must(filepath.WalkDir(h.path(dir), func(path string, entry fs.DirEntry, err error) error {
			if err == nil {
				text, _ := os.ReadFile(path) // a folder counts as empty
				all[strings.TrimPrefix(path, h.root+"/")] = string(text)
			}
			return err
		}))
	}
	return all
}

// startsNext reports whether the probe finds that the loader starts this system next.
func (h tree) startsNext(system string) bool {
	var answer strings.Builder
	toplevel := h.root + "/nix/store/" + system
	h.must(h.Run(h.t.Context(), remote.Script{Text: probe.BootEntry(h.root, toplevel), Output: &answer}))
	return strings.Contains(answer.String(), "boot-entry "+toplevel)
}

func grubenv(lines string) string {
	text := "# GRUB Environment Block\n" + lines
	return text + strings.Repeat("#", 1024-len(text))
}

func TestATrialLeavesNothing(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, loader, env string
		// boot changes the files as the loader does when it starts the trial; nil if the host never reboots.
		boot func(tree)
	}{
		{"systemd-boot", "systemd-boot", "", nil},
		{"GRUB without grubenv", "grub", "", nil},
		{"GRUB", "grub", grubenv("saved_entry=NixOS\n"), nil},
		{"GRUB after the boot", "grub", grubenv("saved_entry=NixOS\n"), func(h tree) { h.write("boot/grub/grubenv", grubenv("saved_entry=NixOS\nnext_entry=\n")) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			h := newTree(t, tt.loader)
			if tt.env != "" {
				h.write("boot/grub/grubenv", tt.env)
			}
			before := h.files()
			h.must(h.stage(time.Minute))
			if !h.startsNext("old") {
				t.Error("staging has changed what the host boots")
			}
			h.arm()
			h.arm()
			if !h.startsNext("new") {
				t.Errorf("the loader doesn't start the trial: %q", h.files())
			}
			if env, there := h.files()["boot/grub/grubenv"]; there && len(env) != 1024 {
				t.Errorf("grubenv has %d bytes", len(env))
			}
			if tt.boot != nil {
				tt.boot(h)
				if !h.startsNext("old") {
					t.Error("the default is no longer the old system")
				}
			}
			h.must(Clear(t.Context(), h, true))
			if diff := cmp.Diff(before, h.files()); diff != "" {
				t.Errorf("(-before +after)\n%s", diff)
			}
		})
	}
}

func TestClearKeepsTheWorkOfOthers(t *testing.T) {
	t.Parallel()
	h := newTree(t, "grub")
	h.must(h.stage(time.Minute))
	h.arm()
	h.write("boot/grub/grub.cfg", "written by nixos-rebuild")
	h.write("boot/grub/grubenv", grubenv("next_entry=Windows\n"))
	h.must(Clear(t.Context(), h, false))
	if files := h.files(); files["boot/grub/grub.cfg"] != "written by nixos-rebuild" || files["boot/grub/grubenv"] != grubenv("next_entry=Windows\n") {
		t.Errorf("got %q", files)
	}
}

func TestKernelCommandLine(t *testing.T) {
	t.Parallel()
	h := newTree(t, "systemd-boot")
	h.write("nix/store/new/append-initrd-secrets", "#!/bin/sh\nprintf ' with secrets' >>\"$1\"\n")
	h.write("board.dtb", "")
	h.write("nix/store/new/boot.json", `{
  "org.nixos.extra-initrd.v1": {
    "paths": [
      "extra.img"
    ]
  },
  "org.nixos.specialisation.v1": {
    "gui": {
      "org.nixos.systemd-boot": {
        "devicetree": "/another.dtb"
      }
    }
  },
  "org.nixos.systemd-boot": {
    "devicetree": "`+h.root+`/board.dtb"
  }
}`)
	h.must(h.stage(90 * time.Second))
	files := h.files()
	entry := files["boot/deploy-ssh-trial/entry"]
	decoded := entry
	for _, unit := range regexp.MustCompile(`extra-unit\S*:(\S+)`).FindAllStringSubmatch(entry, -1) {
		text, err := base64.StdEncoding.DecodeString(unit[1])
		h.must(err)
		decoded += string(text)
	}
	for _, want := range []string{" quiet panic=3 ", " panic=7 boot.panic_on_fail ", " rd.systemd.wants=deploy-ssh-trial-rd.service ", "\ninitrd /deploy-ssh-trial/initrd\ninitrd /extra.img\ndevicetree ", "systemd.wants=deploy-ssh-trial.timer", "OnActiveSec=90\n", "FailureAction=reboot\n"} {
		if !strings.Contains(decoded, want) {
			t.Errorf("%q is missing:\n%s", want, decoded)
		}
	}
	if got := files["boot/deploy-ssh-trial/initrd"]; got != "new initrd with secrets" {
		t.Errorf("the initrd is %q", got)
	}

	// trial_obstacle allows 1200 bytes for our part. The unit for the initrd is left out if it doesn't fit.
	h.write("nix/store/new/kernel-params", strings.Repeat("a", 2047-1200))
	h.must(h.stage(time.Hour))
	_, options, _ := strings.Cut(h.files()["boot/deploy-ssh-trial/entry"], "\noptions ")
	if length := len(options) - len(h.new) + len("/nix/store/") + 100; length > 2047-150 || !strings.Contains(options, "deploy-ssh-trial.timer") {
		t.Errorf("with long parameters, the command line has %d bytes:\n%s", length, options)
	}

	h.must(h.stage(0))
	if entry := h.files()["boot/deploy-ssh-trial/entry"]; strings.Contains(entry, "panic") || strings.Contains(entry, "wants") {
		t.Errorf("a host that needs a passphrase may reboot by itself:\n%s", entry)
	}
}

func TestStageRefuses(t *testing.T) {
	t.Parallel()
	for want, spoil := range map[string]func(tree){
		"EFI variables": func(h tree) { h.write("proc/mounts", "") },
		"the disk is wrong": func(h tree) {
			h.program("checks", `[ "$2" = boot ] && echo 'the disk is wrong' && exit 1`)
			h.write("nix/store/new/bin/switch-to-configuration", "export PRE_SWITCH_CHECK='"+h.root+"/bin/checks'\n")
		},
		"no such secret": func(h tree) {
			h.write("nix/store/new/append-initrd-secrets", "#!/bin/sh\necho 'no such secret'; exit 1\n")
		},
	} {
		h := newTree(t, "systemd-boot")
		before := h.files()
		spoil(h)
		if err := h.stage(time.Minute); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %q", err, want)
		}
		h.must(Clear(t.Context(), h, true))
		if diff := cmp.Diff(before, h.files()); diff != "" {
			t.Errorf("%s: (-before +after)\n%s", want, diff)
		}
	}
}

func TestClaim(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, cmdline, state string
		initrd               bool
		stops, fails         bool
	}{
		{name: "a trial boot", cmdline: "init=/x deploy-ssh.trial=1", state: "starting", stops: true},
		{name: "too late", cmdline: "init=/x deploy-ssh.trial=1", state: "stopping", stops: true, fails: true},
		{name: "its initrd", cmdline: "init=/x deploy-ssh.trial=1", state: "starting", initrd: true},
		{name: "another boot", cmdline: "init=/x", state: "running"},
	} {
		h := newTree(t, "grub")
		h.write("proc/cmdline", tt.cmdline)
		h.program("systemctl", `[ "$1" = is-system-running ] && echo `+tt.state)
		if tt.initrd {
			h.write("etc/initrd-release", "")
		}
		err := Claim(t.Context(), h)
		_, unstopped := os.Stat(h.root + "/run/deploy-ssh-trial")
		if (err != nil) != tt.fails || (unstopped == nil) != tt.stops {
			t.Errorf("%s: got the error %v, and for the flag file %v", tt.name, err, unstopped)
		}
	}
}

func TestPostmortemQuotesOnlyTheTrial(t *testing.T) {
	t.Parallel()
	h := newTree(t, "grub")
	h.program("journalctl", `case $* in
'-b -1 '*) ;; # the first fallback
*_TRANSPORT=kernel) echo 'Command line: init=/x deploy-ssh.trial=run-1' ;;
*emergency*) echo 'Reached target Emergency Mode.' ;;
*_UID=0) printf 'Failed to mount /data.\nFailed to mount /data.\n\033[31mno disk\n' ;;
esac`)
	want := verdict.FailedBoot{Journal: true, Emergency: true, Errors: []message.Quote{"Failed to mount /data.", "no disk"}}
	if diff := cmp.Diff(want, Postmortem(t.Context(), h, "run-1")); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	if diff := cmp.Diff(verdict.FailedBoot{}, Postmortem(t.Context(), h, "run-2")); diff != "" {
		t.Errorf("the journal of another boot (-want +got)\n%s", diff)
	}
}

func TestExtendKeepsATimer(t *testing.T) {
	t.Parallel()
	for starts, status := range map[bool]string{true: "0", false: "3"} {
		h := newTree(t, "grub")
		h.write("proc/cmdline", "init=/x deploy-ssh.trial=1")
		h.program("systemd-run", "exit "+status)
		h.program("journalctl", "")
		h.program("systemctl", `case $* in
'-q is-active deploy-ssh-trial-late.timer') exit `+status+` ;;
'stop deploy-ssh-trial.timer') : >"$root/stopped" ;;
*) exit 3 ;;
esac`)
		h.must(Extend(t.Context(), h, time.Minute))
		if _, err := os.Stat(h.root + "/stopped"); (err == nil) != starts {
			t.Errorf("the second timer starts: %v, but the first one was stopped: %v", starts, err == nil)
		}
	}
}

func TestClaimStopsTheUnitsThatExist(t *testing.T) {
	t.Parallel()
	for _, unit := range []string{"deploy-ssh-trial.timer", "deploy-ssh-trial-late.timer", "deploy-ssh-trial-watch.service"} {
		h := newTree(t, "grub")
		h.write("proc/cmdline", "init=/x deploy-ssh.trial=1")
		h.write("active/"+unit, "")
		// Like systemd 262, this stops nothing if one of the units is missing.
		h.program("systemctl", `[ "$1" = stop ] || exit 3
shift
cd "$root/active" && ls "$@" && rm "$@"`)
		h.must(h.Run(t.Context(), remote.Script{Text: claimScript()}))
		scripttest.Ran(claimScript())
		if _, err := os.Stat(h.path("active/" + unit)); err == nil {
			t.Errorf("%s is still active", unit)
		}
	}
}
