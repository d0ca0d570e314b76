package secretuse

import (
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// MayMatter reports whether a rollback has to look for uses: the node declares these files, or the host has ever had our secrets.
func MayMatter(h host.Host, files []string) bool {
	facts := h.SecretFacts
	hasTraces := facts.Origin != nil || len(facts.Present) > 0 || h.OldSecrets != "" || len(h.ChosenNeeds.All) > 0
	return h.Chosen != "" && (len(files) > 0 || hasTraces)
}

// ForRollback returns the secrets that the services of a rollback's target require. files are the paths of the node's secrets.
func ForRollback(target, running System, h host.Host, files []string) (all []host.SecretUse) {
	present, pulled := running.Uses(files), pulledBy(target.Units)
	for _, use := range target.Uses(files) {
		if !use.Required {
			continue
		}
		isMissing := lacks(h, use.File, files)
		isDownWithoutIt := slices.Contains(present, use) && h.SecretFacts.UnitStates[use.Unit] != "active"
		all = append(all, host.SecretUse{
			File: use.File, Unit: use.Unit, Missing: isMissing, Awaited: isMissing && isDownWithoutIt,
			Idle: !wouldStart(target.Units, pulled, use.Unit, h.SecretFacts.UnitStates),
		})
	}
	return all
}

// lacks reports whether the host neither has a secret, nor has kept it for the target.
func lacks(h host.Host, file string, declared []string) bool {
	if slices.Contains(declared, file) {
		return slices.Contains(h.SecretFacts.Missing, file)
	}
	name := path.Base(file)
	isKept := h.OldSecrets == h.Chosen && slices.Contains(h.SecretFacts.Old, name)
	return !isKept && !slices.Contains(h.SecretFacts.Present, name)
}

// wouldStart reports whether an activation would start or restart a unit: it is active, or such a unit pulls it in. If the host
// has not listed its units, any may be active.
func wouldStart(folder units.Folder, pulled map[string][]string, unit string, states map[string]string) bool {
	if len(states) == 0 {
		return true
	}
	pullers := lists.Reach([]string{unit}, func(name string) []string { return pullersOf(pulled, name) })
	return slices.ContainsFunc(pullers, func(name string) bool {
		isDefault := name == "multi-user.target" || name == "default.target"
		return isDefault || isActive(folder.RealName(name), states)
	})
}

func isActive(unit string, states map[string]string) bool {
	for name, state := range states {
		if standsFor(unit, name) && state != "inactive" && state != "failed" {
			return true
		}
	}
	return false
}

// pulledBy returns the units that each one starts with it, by a link or by a setting.
func pulledBy(folder units.Folder) map[string][]string {
	pulled := map[string][]string{}
	for name, u := range folder {
		declared := units.Parse(u.Text+"\n"+u.DropIns).Words("Wants", "Requires", "BindsTo", "Upholds")
		pulled[name] = append(declared, strings.Fields(u.Wants+u.Requires)...)
	}
	return pulled
}

func pullersOf(pulled map[string][]string, unit string) (all []string) {
	for name, others := range pulled {
		if slices.ContainsFunc(others, func(other string) bool { return standsFor(unit, other) }) {
			all = append(all, name)
		}
	}
	return all
}

// standsFor reports whether a name is that of a unit, or of its template.
func standsFor(name, unit string) bool {
	prefix, kind, isTemplate := strings.Cut(name, "@.")
	return name == unit || (isTemplate && strings.HasPrefix(unit, prefix+"@") && path.Ext(unit) == "."+kind)
}
