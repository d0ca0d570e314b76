package units

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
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
	// Secret is set for a secret of agenix or sops-nix. Its value may stay the same, if it was only encrypted again.
	Secret bool `json:"secret,omitempty"`
	// Restarts is set if deploy-ssh restarts the service after the switch; see restartStale.
	Restarts bool `json:"restarts,omitempty"`
	// UnlessReloaded is set if a reload would do, which another unit may ask for, as with nginx's enableReload.
	UnlessReloaded bool `json:"unlessReloaded,omitempty"`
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

// movedSockets follows restart_moved_sockets in switching/units.sh.
func (p *predictor) movedSockets(out Prediction) (all []Socket) {
	for _, unit := range lists.Without(lists.Union(out.Ignored), out.Dependents) {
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
				isKept := systemd.ForbidsRestart(d) || d.flag("Service", "X-ReloadIfChanged", false)
				socket.Service, socket.Blocked = service, socket.Service != "" || isKept
			}
		}
		all = append(all, socket)
	}
	return all
}

// stale returns the services that keep the old values of changed files.
func (p *predictor) stale(out Prediction, after System) (all []Stale) {
	var inputs host.Stale
	byHelpers := p.reloadedByHelpers(out)
	for _, in := range p.host.Inputs {
		movesWithSocket := slices.ContainsFunc(out.Moved, func(s Socket) bool { return s.Service == in.Unit && !s.Blocked })
		restarts := p.stop[in.Unit] || p.restart[in.Unit] || slices.Contains(out.Dependents, in.Unit) || movesWithSocket
		isSecret := in.Kind == host.SecretInput
		reloadWouldDo := in.Reloadable && !isSecret
		reloads := p.reload[in.Unit] || slices.Contains(byHelpers, in.Unit)
		if restarts || (reloadWouldDo && reloads) || !in.IsNotable() {
			continue
		}
		for file, restarted := range after.Changed {
			isRenewed := slices.Contains(restarted, in.Unit) || in.Reloadable && slices.Contains(after.Reloaded[file], in.Unit)
			if matches, _ := path.Match(in.Path, file); matches && !isRenewed {
				inputs = append(inputs, in)
				all = append(all, Stale{Unit: in.Unit, File: file, Secret: isSecret, UnlessReloaded: reloadWouldDo && p.canReload(in.Unit)})
			}
		}
	}
	for i, in := range inputs {
		all[i].Restarts = p.host.ToRestart != nil && slices.ContainsFunc(p.host.ToRestart(inputs), func(r host.Input) bool { return r.Unit == in.Unit && r.Path == in.Path })
	}
	slices.SortFunc(all, func(a, b Stale) int { return cmp.Or(cmp.Compare(a.Unit, b.Unit), cmp.Compare(a.File, b.File)) })
	return slices.Compact(all)
}

// reloadCommand matches a call of systemctl that reloads one service. Its group is the name, without ".service".
var reloadCommand = regexp.MustCompile(`\bsystemctl(?: +--\S+)* +(?:reload|(?:try-)?reload-or-restart)(?: +--\S+)* +(\S+?)(?:\.service)?$`)

// reloadedByHelpers returns the services that a unit reloads when the switch starts it, as nginx-config-reload.service does.
func (p *predictor) reloadedByHelpers(out Prediction) (services []string) {
	for _, helper := range slices.Concat(out.Start, out.Restart, out.Wanted) {
		for _, command := range Parse(p.after.Text(helper))["ExecStart"] {
			if match := reloadCommand.FindStringSubmatch(command); match != nil {
				services = append(services, match[1]+".service")
			}
		}
	}
	return services
}

func (p *predictor) canReload(unit string) bool {
	d, _ := p.after.load(unit, p.after.fileOf(unit))
	return len(d.words("Service", "ExecReload")) > 0 || slices.Contains(d.words("Service", "Type"), "notify-reload")
}

// routine returns the changed units that keep running, and that nobody would restart.
func (p *predictor) routine(out Prediction) []string {
	return lists.Filter(slices.Concat(out.Kept, out.Ignored), func(unit string) bool {
		is, _ := p.after.load(unit, p.after.fileOf(unit))
		return host.IsRoutineUnit(unit) || slices.Contains(is.words("Service", "Type"), "oneshot")
	})
}
