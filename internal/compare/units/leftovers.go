package units

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// This file finds the changes that a switch doesn't bring into effect.

// Socket is a socket whose addresses change. A switch leaves it closed, so deploy-ssh restarts it afterwards.
type Socket struct {
	Unit string `json:"unit"`
	// Service is its service if that runs. A socket can't start meanwhile, so deploy-ssh restarts the service too.
	Service string `json:"service,omitempty"`
	// Blocked is set if that service must not be restarted. The socket then stays closed, and the deploy fails.
	Blocked bool `json:"blocked,omitempty"`
}

// Stale is a running service that reads a changed file only when it starts, and is not restarted.
type Stale struct {
	Unit string `json:"unit"`
	File string `json:"file"`
}

// addresses returns the settings that say where a socket listens.
func (d definition) addresses() map[string]string {
	all := map[string]string{}
	for s, values := range d.values {
		if s.section == "Socket" && strings.HasPrefix(s.key, "Listen") && len(values) > 0 {
			all[s.key] = strings.Join(slices.Sorted(slices.Values(values)), "\n")
		}
	}
	return all
}

func (d definition) forbidsRestart() bool {
	manual := d.flag("Unit", "RefuseManualStop", false) || d.flag("Unit", "RefuseManualStart", false) || d.flag("Unit", "X-OnlyManualStart", false)
	return manual || !d.flag("Service", "X-RestartIfChanged", true) || d.flag("Service", "X-ReloadIfChanged", false)
}

// movedSockets follows restart_moved_sockets in profile/nixos/activate/units.sh.
func (p *predictor) movedSockets(out Prediction) (all []Socket) {
	for _, unit := range setOf(out.Ignored).without(setOf(out.Dependents)) {
		was, _ := p.before.load(unit, p.before.fileOf(unit))
		is, _ := p.after.load(unit, p.after.fileOf(unit))
		if maps.Equal(was.addresses(), is.addresses()) {
			continue
		}
		name := strings.TrimSuffix(unit, ".socket")
		services := append(is.words("Socket", "Service"), name+".service")[:1]
		if is.flag("Socket", "Accept", false) {
			services = slices.DeleteFunc(slices.Sorted(maps.Keys(p.host.States)), func(other string) bool { return !strings.HasPrefix(other, name+"@") })
		}
		socket := Socket{Unit: unit}
		for _, service := range services {
			stays := p.runs(service) && !p.stop[service] && !slices.Contains(out.StayDown, service)
			if stays || p.start[service] || slices.Contains(out.Wanted, service) {
				d, _ := p.after.load(service, p.after.fileOf(service))
				socket.Service, socket.Blocked = service, socket.Service != "" || d.forbidsRestart()
			}
		}
		all = append(all, socket)
	}
	return all
}

// readAtStart returns the files that systemd reads for a service when it starts.
func (d definition) readAtStart() (files []string) {
	for _, value := range d.values[setting{"Service", "EnvironmentFile"}] {
		files = append(files, strings.TrimPrefix(value, "-"))
	}
	for _, value := range d.words("Service", "LoadCredential", "LoadCredentialEncrypted") {
		_, file, _ := strings.Cut(value, ":")
		files = append(files, file)
	}
	return files
}

// stale returns the services that keep the old values of changed files. A reload doesn't give a process another environment.
func (p *predictor) stale(out Prediction, changed []string) (all []Stale) {
	if len(changed) == 0 {
		return nil
	}
	for _, unit := range slices.Sorted(maps.Keys(p.host.States)) {
		if path.Ext(unit) != ".service" || !p.runs(unit) || p.stop[unit] || p.restart[unit] || slices.Contains(out.Dependents, unit) {
			continue
		}
		if slices.ContainsFunc(out.Moved, func(s Socket) bool { return s.Service == unit && !s.Blocked }) {
			continue
		}
		is, _ := p.after.load(unit, p.after.fileOf(unit))
		for _, pattern := range is.readAtStart() {
			if _, instance, isInstance := strings.Cut(strings.TrimSuffix(unit, ".service"), "@"); isInstance {
				pattern = strings.ReplaceAll(pattern, "%i", instance)
			}
			for _, file := range changed {
				if matches, _ := path.Match(pattern, file); matches {
					all = append(all, Stale{unit, file})
				}
			}
		}
	}
	return all
}
