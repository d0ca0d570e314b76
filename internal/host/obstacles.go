package host

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
)

// This file decides whether we may restart a service for a changed input, or only a person may.

// Services are some services and all units that would restart with them, as probe/services.sh describes them. Beside systemd's
// properties, each has a few settings of its unit file, which systemd doesn't show.
type Services systemd.Units

// Add reads the description of one unit, which has a tab before each property.
func (all Services) Add(description string) {
	maps.Copy(all, systemd.Parse(strings.ReplaceAll(description, "\t", "\n")))
}

// InUse returns the inputs of those services that are at work now.
func (all Services) InUse(watched []Watched) (inputs []Input) {
	describe := all.describer(nil)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, w := range watched {
			if in, isFor := w.For(name); isFor && isAtWork(all[name], in.Kind) {
				inputs = append(inputs, describe(in, ""))
			}
		}
	}
	return inputs
}

// describer returns a function that finds out what a restart for an input would mean. Some services may have lost a secret.
func (all Services) describer(lacksSecret []string) func(in Watched, invocation string) Input {
	order := systemd.Units(all).InStartOrder(slices.Sorted(maps.Keys(all)))
	return func(w Watched, invocation string) Input {
		in := Input{Unit: w.Unit, Kind: FileInput, Path: w.Path, Invocation: cmp.Or(invocation, "-"), Rank: len(order) - slices.Index(order, w.Unit)}
		switch w.Kind {
		case WatchedSecret:
			in.Kind, in.Reloadable = SecretInput, !isReadBySystemd(all[w.Unit], w.Path)
		case WatchedUnit:
			in.Kind, in.Path = UnitInput, ""
		case WatchedFile:
			in.Reloadable = true
		}
		all.addAffected(&in, w.Unit, lacksSecret)
		if i := slices.IndexFunc(in.Affected, LoginMayNeed); i >= 0 {
			in.Obstacle, in.Blocker = NeededForLogin, in.Affected[i]
		}
		in.Manual = in.Obstacle != ""
		return in
	}
}

// addAffected adds a unit and the running units that systemd would restart with it, up to the first one with an obstacle.
func (all Services) addAffected(in *Input, name string, lacksSecret []string) {
	if in.Obstacle != "" || slices.Contains(in.Affected, name) {
		return
	}
	in.Affected = append(in.Affected, name)
	if in.Obstacle = obstacleOf(name, all[name], lacksSecret); in.Obstacle != "" {
		in.Blocker = name
	}
	for _, dependent := range slices.Backward(all[name].List("RequiredBy", "BoundBy", "ConsistsOf")) {
		if unit := all[dependent]; unit == nil || unit["ActiveState"] == "active" || unit["ActiveState"] == "activating" {
			all.addAffected(in, dependent, lacksSecret)
		}
	}
}

// obstacleOf says why only a person may restart a unit. It is empty if nothing does.
func obstacleOf(name string, unit systemd.Unit, lacksSecret []string) Obstacle {
	setsUpNetwork := slices.ContainsFunc(unit.List("Before"), func(later string) bool {
		return later == "network.target" || later == "network-pre.target" || later == "network-online.target"
	})
	switch {
	case name == "sysinit.target", name == "basic.target": // every service requires these, so the host doesn't describe them
		return NeededForLogin
	case unit == nil:
		return Unanswered
	case setsUpNetwork:
		return NeededForLogin
	case unit["SubState"] == "exited":
		return FinishedJob
	case slices.Contains(lacksSecret, name):
		return LacksSecret
	case unit.IsTimerJob():
		return TimerJob
	case systemd.ForbidsRestart(unit), onlyReloads(unit):
		return ForbidsRestart
	}
	return ""
}

// connectionInstance matches the names that systemd gives to the services of single connections.
var connectionInstance = regexp.MustCompile(`@[0-9]+[-.]`)

// isAtWork reports whether a service still uses what it has read. A finished job may have passed a secret on. It holds no file,
// unless it has something to stop, as that of a tunnel has.
func isAtWork(unit systemd.Unit, input WatchedKind) bool {
	servesConnection := connectionInstance.MatchString(unit.Name()) && unit.IsTriggeredBy(".socket") // a restart would cut it
	if servesConnection || unit["ActiveState"] != "active" {
		return false
	}
	hasStopCommand := unit["ExecStop"] != "" || unit["ExecStopPost"] != ""
	return unit["SubState"] != "exited" || input == WatchedSecret || hasStopCommand && input != WatchedUnit
}

func onlyReloads(unit systemd.Unit) bool {
	return slices.Contains(unit.List("X-ReloadIfChanged"), "true")
}

// isReadBySystemd reports whether systemd reads or mounts a file for a service, which it does only at the start.
func isReadBySystemd(unit systemd.Unit, file string) bool {
	_, instance := splitInstance(unit.Name())
	settings := unit.List("EnvironmentFile", "LoadCredential", "LoadCredentialEncrypted", "StandardInput", "BindPaths", "BindReadOnlyPaths")
	return slices.ContainsFunc(settings, func(setting string) bool {
		parts := strings.Split(strings.ReplaceAll(setting, "%i", instance), ":")
		return slices.ContainsFunc(parts, func(part string) bool { return strings.TrimLeft(part, "-+") == file })
	})
}
