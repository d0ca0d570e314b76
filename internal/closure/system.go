package closure

import (
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/shell"
)

// System is what a toplevel says about itself.
type System struct {
	// Platform is the Nix system it is for, such as "x86_64-linux". The derivation doesn't say:
	// it names the system of its builder, which differs for a cross-compiled toplevel.
	Platform string
	// Interface is its init-interface-version; empty when it has none.
	Interface string
	// Inhibitors is its switch-inhibitors, a JSON object; empty when it has none.
	Inhibitors string
	// Boot is what only a boot brings.
	Boot host.BootParts
	// Label is its nixos-version.
	Label string
}

// Inspect reads a toplevel in the deployer's store. The error says that it is not a NixOS system, or
// that no host can switch to it.
func Inspect(toplevel string) (System, error) {
	for _, file := range []string{"nixos-version", "bin/switch-to-configuration"} {
		if _, err := os.Stat(filepath.Join(toplevel, file)); err != nil {
			return System{}, lacks(toplevel, file)
		}
	}
	read := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(toplevel, name)) // not every system has it
		return strings.TrimSpace(string(text))
	}
	target := func(name string) string {
		path, _ := filepath.EvalSymlinks(filepath.Join(toplevel, name))
		return path
	}
	params, _, _ := strings.Cut(read("kernel-params"), "\n") // as a probe reads them
	return System{
		Platform: read("system"), Interface: read("init-interface-version"), Inhibitors: read("switch-inhibitors"), Label: read("nixos-version"),
		Boot: host.BootParts{Kernel: target("kernel"), Initrd: target("initrd"), Modules: target("kernel-modules"), Params: params},
	}, nil
}

// lacks is the error of a path that is not a system.
func lacks(toplevel, file string) error {
	return fmt.Errorf("%s is not a NixOS system that a host can switch to: it lacks %s", toplevel, file)
}

// InspectThere is [Inspect] for a toplevel in a host's store. The error is an [*remote.Error] when the
// connection was lost.
func InspectThere(ctx context.Context, h Surveyor, toplevel string) (System, error) {
	var answer bytes.Buffer
	err := h.Run(ctx, remote.Script{Doing: "reading the system that was built", Output: &answer, Text: systemText(toplevel)})
	if err != nil {
		return System{}, err
	}
	said := map[string]string{}
	for line := range strings.Lines(answer.String()) {
		name, value, _ := strings.Cut(line, " ")
		if value = strings.TrimSpace(value); name == "lacks" {
			return System{}, lacks(toplevel, value)
		}
		said[name] = value
	}
	return System{
		Platform: said["system"], Interface: said["init-interface-version"], Inhibitors: said["switch-inhibitors"], Label: said["nixos-version"],
		Boot: host.BootParts{Kernel: said["kernel"], Initrd: said["initrd"], Modules: said["kernel-modules"], Params: said["kernel-params"]},
	}, nil
}

//go:embed system.sh
var systemScript string

func systemText(toplevel string) string {
	return shell.Assign(shell.Vars{"toplevel": toplevel}) + systemScript
}
