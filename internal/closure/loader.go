package closure

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

var (
	installerLine = regexp.MustCompile(`(?m)^export INSTALL_BOOTLOADER='([^ ']+)`)
	grubSettings  = regexp.MustCompile(`/\S*-grub-config\.xml`)
	grubPackage   = regexp.MustCompile(`<attr name="grub(?:Efi)?">\s*<string value="([^"]+)"`)
	systemdBoot   = regexp.MustCompile(`(?m)^\S*/bin/systemd-boot |^EFI_SYS_MOUNT_POINT = `)
	versionInName = regexp.MustCompile(`-([0-9]+(?:[.][0-9]+)*)`)
)

// loaderOf says which boot loader a system in the deployer's store installs, so that a plan knows it before the host has the
// system. It follows the same files as loader_of does on a host, and runs none of them.
func loaderOf(toplevel string) host.BootLoader {
	found := installerLine.FindStringSubmatch(storeText(toplevel, filepath.Join(toplevel, "bin/switch-to-configuration")))
	if found == nil {
		return host.BootLoader{}
	}
	installer := storeText(toplevel, found[1])
	if systemdBoot.MatchString(installer) {
		loader := host.BootLoader{Kind: host.SystemdBoot}
		if version := versionInName.FindStringSubmatch(filepath.Base(inStore(toplevel, "systemd"))); version != nil {
			loader.Build = version[1]
		}
		return loader
	}
	settings := installer + storeText(toplevel, grubSettings.FindString(installer))
	if !strings.Contains(settings, `<attr name="bootPath">`) {
		return host.BootLoader{}
	}
	var packages []string
	for _, found := range grubPackage.FindAllStringSubmatch(settings, -1) {
		packages = append(packages, found[1])
	}
	return host.BootLoader{Kind: host.GRUB, Build: strings.Join(packages, " ")}
}

// storeText is the beginning of a file in the same store as a toplevel; empty for any other file.
func storeText(toplevel, path string) string {
	relative, err := filepath.Rel(toplevel, path)
	if err != nil {
		return ""
	}
	file, err := os.Open(inStore(toplevel, relative))
	if err != nil {
		return ""
	}
	defer func() { _ = file.Close() }()
	text, _ := io.ReadAll(io.LimitReader(file, mostFile)) // a part is enough
	return string(text)
}
