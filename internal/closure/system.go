package closure

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Inspect reads a toplevel in the deployer's store. The error says that it is not a NixOS system, or
// that no host can switch to it.
func Inspect(toplevel string) (host.System, error) {
	for _, file := range []string{"nixos-version", "bin/switch-to-configuration"} {
		if _, err := os.Stat(filepath.Join(toplevel, file)); err != nil {
			return host.System{}, lacks(toplevel, file)
		}
	}
	system := describe(filesIn(toplevel))
	system.Specialisations = map[string]host.System{}
	target := func(name string) string { return inStore(toplevel, name) }
	links, _ := os.ReadDir(target("specialisation")) // not every system has it
	for _, link := range links {
		path := target("specialisation/" + link.Name())
		if _, err := os.Stat(filepath.Join(path, "bin/switch-to-configuration")); err == nil && path != "" {
			special := describe(filesIn(path))
			special.Toplevel = path
			system.Specialisations[link.Name()] = special
		}
	}
	system.Boot = host.BootParts{Kernel: target("kernel"), Initrd: target("initrd"), Modules: target("kernel-modules"), Params: FileOf(toplevel, "kernel-params")}
	return system, nil
}

// otherThing matches the names of packages with a version, and of what people mistake for a system.
var otherThing = regexp.MustCompile(`^(activatable-|darwin-system-|home-manager-generation)|-[0-9]+[.][0-9]`)

const useAConfiguration = "set it to a NixOS configuration, such as self.nixosConfigurations.NAME"

// looksLikeNoSystem is a guess from the name. A NixOS system can have any name, so it proves nothing.
func looksLikeNoSystem(toplevel storepath.Path) bool {
	name := toplevel.Name()
	return !strings.HasPrefix(name, "nixos-system-") && otherThing.MatchString(name)
}

func isBuilt(toplevel storepath.Path) bool {
	_, err := os.Stat(toplevel.String())
	return err == nil
}

// PlainlyNoSystem returns an error message if a toplevel with a suspicious name is already built and is not a NixOS
// system. Otherwise it returns "".
func PlainlyNoSystem(toplevel storepath.Path) string {
	if !looksLikeNoSystem(toplevel) || !isBuilt(toplevel) {
		return ""
	}
	if _, err := Inspect(toplevel.String()); err == nil {
		return ""
	}
	return "its toplevel is " + toplevel.Name() + ", not a NixOS system; " + useAConfiguration
}

// SuspiciousName returns a warning if a toplevel isn't built yet and its name suggests that it is not a NixOS system.
// Otherwise it returns "".
func SuspiciousName(toplevel storepath.Path) string {
	if toplevel.IsZero() || !looksLikeNoSystem(toplevel) || isBuilt(toplevel) {
		return ""
	}
	return "its toplevel is named " + toplevel.Name() + ", which doesn't look like a NixOS system; if it isn't one, " + useAConfiguration
}

func filesIn(toplevel string) func(file string) string {
	return func(file string) string { return FileOf(toplevel, file) }
}

// inStore is where a name in a toplevel leads; empty if that is not in the store. A builder can make a link to any file
// of the deployer, and what we read goes to the host and into records.
func inStore(toplevel, file string) string {
	store, _ := filepath.EvalSymlinks(filepath.Dir(toplevel))
	path, err := filepath.EvalSymlinks(filepath.Join(toplevel, file))
	if err != nil || !strings.HasPrefix(path, store+"/") {
		return ""
	}
	return path
}

// FileOf is a toplevel's file as one line, as a probe reads it; empty if it has none.
func FileOf(toplevel, file string) string {
	opened, err := os.Open(inStore(toplevel, file))
	if err != nil {
		return ""
	}
	defer func() { _ = opened.Close() }()
	text, _ := io.ReadAll(io.LimitReader(opened, mostFile))
	if file == "switch-inhibitors" {
		return strings.TrimSpace(strings.ReplaceAll(string(text), "\n", ""))
	}
	line, _, _ := strings.Cut(string(text), "\n")
	return strings.TrimSpace(line)
}

// mostFile bounds what [FileOf] reads.
const mostFile = 64 << 10

func describe(read func(file string) string) host.System {
	return host.System{
		Platform: read("system"), Interface: read("init-interface-version"), Inhibitors: read("switch-inhibitors"),
		Label: read("nixos-version"), HostName: read("etc/hostname"), Secrets: read("etc/deploy-ssh-secrets"),
	}
}

// lacks is the error of a path that is not a system.
func lacks(toplevel, file string) error {
	return fmt.Errorf("%s is not a NixOS system that a host can switch to: it lacks %s", toplevel, file)
}

// InspectThere is [Inspect] for a toplevel in a host's store. The error is an [*remote.Error] when the
// connection was lost.
func InspectThere(ctx context.Context, h Surveyor, toplevel string) (host.System, error) {
	var answer bytes.Buffer
	err := h.Run(ctx, remote.Script{Doing: "reading the system that was built", Output: &answer, Text: systemText(toplevel)})
	if err != nil {
		return host.System{}, err
	}
	parts := strings.Split("\n"+answer.String(), "\nspecialisation ")
	said := valuesIn(parts[0])
	if file := said("lacks"); file != "" {
		return host.System{}, lacks(toplevel, file)
	}
	system := describe(said)
	system.Boot = host.BootParts{Kernel: said("kernel"), Initrd: said("initrd"), Modules: said("kernel-modules"), Params: said("kernel-params")}
	system.Loader, system.BootLayout = parseLoader(parts[0])
	system.Specialisations = map[string]host.System{}
	for _, part := range parts[1:] {
		head, _, _ := strings.Cut(part, "\n")
		path, name, _ := strings.Cut(head, " ")
		special := describe(valuesIn(part))
		special.Toplevel = path
		system.Specialisations[name] = special
	}
	return system, nil
}

// valuesIn looks up lines "NAME VALUE" that follow the first line of a text.
func valuesIn(text string) func(name string) string {
	return func(name string) string {
		_, rest, _ := strings.Cut(text, "\n"+name+" ")
		value, _, _ := strings.Cut(rest, "\n")
		return strings.TrimSpace(value)
	}
}

func systemText(toplevel string) string {
	inputs := shell.Vars{"toplevel": toplevel}
	return scripts.Program("probe/askloader.sh", inputs).Then(scripts.Program("system.sh", inputs)).String()
}
