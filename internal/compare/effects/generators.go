package effects

import (
	"reflect"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

// A generator makes units of a file in /etc. A switch compares only the units in /etc/systemd/system, so it restarts none of those.

// generator is the file of one.
type generator struct {
	file string
	// settings splits the file by device.
	settings func(text string) map[string]string
	// template is the service that sets up each device.
	template string
}

var generators = []generator{
	{system.ZramGenerator, sections, "systemd-zram-setup@"},
	{system.Crypttab, rows, "systemd-cryptsetup@"},
}

// sections reads a file with a section for each device. The order of the lines doesn't matter.
func sections(text string) map[string]string {
	lines := map[string][]string{}
	device := ""
	for line := range strings.Lines(text) {
		line = strings.Join(strings.Fields(line), "")
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case line[0] == '[':
			device = strings.Trim(line, "[]")
			lines[device] = nil
		case device != "":
			lines[device] = append(lines[device], line)
		}
	}
	all := map[string]string{}
	for device, settings := range lines {
		all[device] = strings.Join(slices.Sorted(slices.Values(settings)), "\n")
	}
	return all
}

// rows reads a file with a line for each device.
func rows(text string) map[string]string {
	all := map[string]string{}
	for _, fields := range system.Table(text) {
		all[fields[0]] = system.StoreHash.ReplaceAllString(strings.Join(fields[1:], " "), "/")
	}
	return all
}

// Generated names the devices whose settings change, and that keep their old ones until a reboot, each as "DEVICE in FILE". A new device
// is none of them, because its target starts it. Nor is one that returns to its settings in the booted system, which may be nil.
func Generated(before, after, booted *system.System) (all []string) {
	for _, g := range generators {
		old := g.settings(before.Files[g.file])
		var atBoot map[string]string
		if booted != nil {
			atBoot = g.settings(booted.Files[g.file])
		}
		for device, settings := range g.settings(after.Files[g.file]) {
			was, existed := old[device]
			inUse, wasBooted := atBoot[device]
			isAsBooted := wasBooted && inUse == settings
			if existed && was != settings && !isAsBooted && !restarts(before, after, g.template+device+".service") {
				all = append(all, device+" in /"+g.file)
			}
		}
	}
	all = append(all, changedQuadlets(before, after, booted)...)
	slices.Sort(all)
	return all
}

// changedQuadlets does the same for podman's containers. Modules such as quadlet-nix change the service too, so that it restarts.
func changedQuadlets(before, after, booted *system.System) (all []string) {
	for file, is := range after.Quadlets {
		name, isContainer := strings.CutSuffix(file, ".container")
		was, existed := before.Quadlets[file]
		differsFrom := func(other units.Unit) bool {
			return !reflect.DeepEqual(units.Parse(other.Text+"\n"+other.DropIns), units.Parse(is.Text+"\n"+is.DropIns))
		}
		isChanged := existed && differsFrom(was) && (booted == nil || differsFrom(booted.Quadlets[file]))
		if isContainer && isChanged && before.Units[name+".service"] == after.Units[name+".service"] {
			all = append(all, name+".service in /etc/containers/systemd")
		}
	}
	return all
}

// restarts reports whether the switch restarts a running service, as it does if the system has given that a restart trigger.
func restarts(before, after *system.System, service string) bool {
	p := units.Predict(before.ForSwitch(), after.ForSwitch(), units.Host{States: map[string]string{service: "active"}})
	return slices.Contains(p.Start, service) || slices.Contains(p.Restart, service)
}
