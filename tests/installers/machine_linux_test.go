package installers

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

const (
	profile = "/nix/var/nix/profiles/system"
	boot    = "/run/boot"
)

var nixpkgs = os.Getenv("NIXPKGS")

// machine is a store and boot partitions in the test's mount namespace.
type machine struct {
	*testing.T
	kind bootmenu.Kind
	esp  string
}

func (m machine) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m machine) mount(folder, size string) {
	m.must(os.MkdirAll(folder, 0o755))
	m.must(syscall.Mount(folder, folder, "tmpfs", 0, "size="+size))
	m.Cleanup(func() { m.must(syscall.Unmount(folder, syscall.MNT_DETACH)) })
}

func (m machine) write(path, text string) string {
	m.must(os.MkdirAll(filepath.Dir(path), 0o755))
	m.must(os.WriteFile(path, []byte(text), 0o755))
	return path
}

func (m machine) link(path, target string) {
	m.must(os.MkdirAll(filepath.Dir(path), 0o755))
	m.must(os.RemoveAll(path))
	m.must(os.Symlink(target, path))
}

func (m machine) sh(vars shell.Vars, script string) (string, error) {
	cmd := exec.CommandContext(m.Context(), "sh")
	cmd.Stdin = strings.NewReader(shell.Assign(vars) + probe.Scripts.Program("bootlayout.sh", nil).String() + script)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (m machine) source(path string) string {
	text, err := os.ReadFile(path)
	m.must(err)
	return string(text)
}

func storePath(name string, identity ...any) string {
	return fmt.Sprintf("/nix/store/%.16x-%s", sha256.Sum256(fmt.Append(nil, name, identity)), name)
}

func generationLink(number int) string { return fmt.Sprintf("%s-%d-link", profile, number) }

// system describes a toplevel. Kernels and initrds of one size are the same file.
type system struct {
	name                  string
	kernel, initrd, limit int
	secret                string
	specialisation        *system
}

// build writes a toplevel, and returns its path and its bootspec.
func (m machine) build(s system) (string, map[string]any) {
	toplevel := storePath("nixos-system-" + s.name)
	kernel := m.write(storePath("linux-6.1", s.kernel)+"/bzImage", strings.Repeat("k", s.kernel))
	initrd := m.write(storePath("initrd-linux-6.1", s.initrd)+"/initrd", strings.Repeat("i", s.initrd))
	m.link(toplevel+"/kernel", kernel)
	m.link(toplevel+"/initrd", initrd)
	for _, name := range []string{"init", "nixos-version", "kernel-params"} {
		m.write(toplevel+"/"+name, "x")
	}
	m.must(os.Mkdir(toplevel+"/specialisation", 0o755))
	m.write(toplevel+"/bin/switch-to-configuration", "export INSTALL_BOOTLOADER='"+m.installer(s.limit)+"'\n")
	spec := map[string]any{
		"init": toplevel + "/init", "kernel": kernel, "initrd": initrd, "kernelParams": []string{"x"},
		"label": s.name, "system": "x86_64-linux", "toplevel": toplevel,
	}
	if s.secret != "" {
		appender := storePath("append-initrd-secrets", s.secret) + "/bin/append-initrd-secrets"
		spec["initrdSecrets"] = m.write(appender, "#!/bin/sh -e\ncp -a "+m.write(s.secret, "key")+" /run/copy\ncat /run/copy >>\"$1\"\n")
		m.link(toplevel+"/append-initrd-secrets", appender)
	}
	specialisations := map[string]any{}
	if s.specialisation != nil {
		path, nested := m.build(*s.specialisation)
		m.link(toplevel+"/specialisation/other", path)
		specialisations["other"] = nested
	}
	bootspec := map[string]any{"org.nixos.bootspec.v1": spec, "org.nixos.specialisation.v1": specialisations}
	text, err := json.MarshalIndent(bootspec, "", "  ")
	m.must(err)
	m.write(toplevel+"/boot.json", string(text))
	return toplevel, bootspec
}

// installer writes a program that has its settings where NixOS's modules put them.
func (m machine) installer(limit int) string {
	var command string
	switch m.kind {
	case bootmenu.SystemdBoot:
		const settings = "EFI_SYS_MOUNT_POINT = Path(\"@efiSysMountPoint@\")\nBOOT_MOUNT_POINT = Path(\"@bootMountPoint@\")\n" +
			"CONFIGURATION_LIMIT = int(\"@configurationLimit@\")\nclass InitrdWithSecretsWriter:\n"
		m.write("/run/systemd/bin/bootctl", "#!/bin/sh\ncat >/dev/null\nprintf '{}\\0'\n")
		m.write("/run/nix/bin/nix-env", "#!/bin/sh\nNIX_REMOTE=dummy:// exec nix-env \"$@\"\n")
		command = "python3 " + m.write(storePath("systemd-boot", limit)+"/bin/systemd-boot", m.script("systemd-boot/systemd-boot-builder.py", settings,
			"@efiSysMountPoint@", m.esp, "@bootMountPoint@", boot, "@configurationLimit@", fmt.Sprint(limit), "@nixosDir@", "/EFI/nixos",
			"@nix@", "/run/nix", "@systemd@", "/run/systemd", "@storeDir@", "/nix/store", "@copyExtraFiles@", "true", "@checkMountpoints@", "true"))
	case bootmenu.GRUB:
		xml := "<expr><attrs>\n"
		for name, value := range map[string]any{
			"bootPath": boot, "configurationLimit": limit, "storePath": "/nix/store", "fsIdentifier": "provided", "default": 0, "timeout": 5, "path": "/usr/bin:/bin",
		} {
			xml += fmt.Sprintf("<attr name=%q>\n<string value=\"%v\" />\n</attr>\n", name, value)
		}
		command = "perl " + m.write(storePath("install-grub.pl"), m.script("grub/install-grub.pl", "", "@distroName@", "NixOS", "@utillinux@", "/usr", "@btrfsprogs@", "/usr")) +
			" " + m.write(storePath("grub-config.xml", limit), xml+"</attrs></expr>\n")
	case bootmenu.Extlinux:
		text := m.script("generic-extlinux-compatible/extlinux-conf-builder.sh", "", "@bash@/bin/sh", "/bin/bash", "@path@", "/usr/bin:/bin")
		command = fmt.Sprintf("%s -g %d -t 5 -d %s -c", m.write(storePath("extlinux-conf-builder.sh"), text), limit, boot)
	}
	if nixpkgs == "" {
		vars := shell.Vars{"LOADER": strings.ReplaceAll(string(m.kind), "_", "-"), "LOADER_LIMIT": limit, "BOOT": boot, "ESP": m.esp}
		command = "set -a\n" + shell.Assign(vars) + "exec bash ../toplevels/host/install-boot-loader.sh \"$@\"\n" + command
	}
	return m.write(storePath("install", limit), "#!/bin/sh\n"+command+" \"$@\"\n")
}

// script fills in one of nixpkgs' scripts or, without a nixpkgs, the text.
func (m machine) script(path, text string, replacements ...string) string {
	if nixpkgs != "" {
		text = m.source(nixpkgs + "/nixos/modules/system/boot/loader/" + path)
	}
	return strings.NewReplacer(replacements...).Replace(text)
}

// install runs an installer as a deploy does.
func (m machine) install(r bootmenu.Run) (string, error) {
	return m.sh(shell.Vars{"installer_of": r.InstallerOf, "toplevel": r.Default}, m.source("../../internal/activate/generations.sh")+
		`remove_leftovers; . "$installer_of/bin/switch-to-configuration"; $INSTALL_BOOTLOADER "$toplevel"`)
}

var bootEntry = regexp.MustCompile(`(?m)^boot-entry (.*)|\z`)

// read returns the layout and the default entry, as a probe reads them.
func (m machine) read(wanted string) (bootmenu.Layout, string) {
	out, err := m.sh(shell.Vars{"toplevel": wanted}, `in_profile=$(readlink -f `+profile+`); rest_of_host=$(boot_entry); echo "$rest_of_host"; boot_layout "$toplevel"`)
	l := bootmenu.Parse(out)
	if err != nil || !l.Complete {
		m.Fatalf("reading the layout: %v\n%s", err, out)
	}
	return l, bootEntry.FindStringSubmatch(out)[1]
}
