// Package stranded finds the services that have failed since their host returned to an older version, although a newer one may have
// migrated their data. Unlike other old failures, they count against every deploy. ../README.md has the reasons. It is pure.
package stranded

import (
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Services has the downgrade of each stranded service, such as "shop 2.0 → 1.0", by the name of its unit.
type Services map[string]string

// Units returns their names, sorted.
func (s Services) Units() []string { return slices.Sorted(maps.Keys(s)) }

// Downgrades returns their downgrades, sorted. Services that share a program count once.
func (s Services) Downgrades() []string {
	withoutService := func(text string) string {
		versions, _, _ := strings.Cut(text, " (")
		return versions
	}
	return slices.CompactFunc(slices.Sorted(maps.Values(s)), func(a, b string) bool { return withoutService(a) == withoutService(b) })
}

// Reason says why they fail a deploy.
func (s Services) Reason() string {
	return "still failing since the host " + upgrade.Downgrading("d", s.Downgrades()) + ": " + strings.Join(s.Units(), ", ")
}

// Change is another version of a service with data.
type Change struct {
	upgrade.Upgrade
	// IsMajorDowngrade says that the service's own program gets a lower major version.
	IsMajorDowngrade bool
}

// Changes compares two systems. Unlike [upgrade.Confirm], it keeps each of the services that share a program.
func Changes(from, to *system.System, hasFiles map[string]bool) (all []Change) {
	major := lists.Map(danger.MajorDowngrades(from, to), func(c upgrade.Candidate) string { return c.Service })
	for _, c := range upgrade.Find(from, to) {
		if c.IsUpgrade(hasFiles) {
			all = append(all, Change{Upgrade: c.Upgrade, IsMajorDowngrade: slices.Contains(major, c.Service)})
		}
	}
	return all
}

// Listed returns the changes of a list that a result has named.
func Listed(all []upgrade.Upgrade) []Change {
	return lists.Map(all, func(u upgrade.Upgrade) Change {
		return Change{Upgrade: u, IsMajorDowngrade: danger.IsMajorDowngrade(u)}
	})
}

// Evidence is what is known about the versions of the services that a host runs.
type Evidence struct {
	// Remembered are those that a deploy has found stranded, and Since are the changes from its system to the running one.
	Remembered Services
	Since      []Change
	// Returns are the changes from the systems that the host has left to the running one.
	Returns []Change
	// NewlyFailed are the units that worked before the host had those systems.
	NewlyFailed []string
	// TimerJobs never count. They often fail for other reasons, and no deploy would start them again to find out.
	TimerJobs []string
}

// OnHost is the evidence that a host's history has about its running system.
func OnHost(h host.Host) (e Evidence) {
	base := h.BaseOf(h.Running)
	e.TimerJobs = h.Units.Names(func(u host.Unit) bool { return u.TimerJob })
	if h.Stranded != nil && h.Stranded.System == base {
		e.Remembered = h.Stranded.Services
	}
	if h.Failure == nil {
		return e
	}
	for _, text := range h.Failure.Downgrades[base] {
		if u, ok := upgrade.Parse(text); ok {
			e.Returns = append(e.Returns, Listed([]upgrade.Upgrade{u})...)
		}
	}
	return e
}

// Among returns those of some failing units that are stranded; nil if none is.
func (e Evidence) Among(failing []string) (found Services) {
	for _, unit := range lists.Without(failing, e.TimerJobs) {
		downgrade, isStranded := e.stillOlder(unit)
		if !isStranded {
			downgrade, isStranded = e.returned(unit)
		}
		if !isStranded {
			continue
		}
		if found == nil {
			found = Services{}
		}
		found[unit] = downgrade
	}
	return found
}

// AtRisk returns the services that are stranded if they fail, as far as the evidence names their units.
func (e Evidence) AtRisk() Services {
	units := e.Remembered.Units()
	for _, c := range e.Returns {
		units = append(units, strings.TrimPrefix(c.Service, "container@")+".service")
	}
	return e.Among(units)
}

// stillOlder returns the remembered downgrade of a unit. It is over once the unit has another version, unless that is lower too.
func (e Evidence) stillOlder(unit string) (downgrade string, ok bool) {
	downgrade, ok = e.Remembered[unit]
	i := slices.IndexFunc(e.Since, func(c Change) bool { return c.isOf(unit) })
	if !ok || i < 0 {
		return downgrade, ok
	}
	was, _ := upgrade.Parse(downgrade)
	now := e.Since[i].Upgrade
	now.Before, now.Downgrade = was.Before, true
	return now.String(), now.Program == was.Program && now.IsLower()
}

// returned finds the downgrade of a unit. Most programs can read the data of a later minor version, so such a downgrade counts only
// if the unit has failed with it.
func (e Evidence) returned(unit string) (downgrade string, ok bool) {
	for _, c := range e.Returns {
		hasFailedWithIt := c.MayDowngrade() && slices.Contains(e.NewlyFailed, unit)
		if c.isOf(unit) && (c.IsMajorDowngrade || hasFailedWithIt) {
			return c.String(), true
		}
	}
	return "", false
}

// isOf reports whether a unit of the host or of a NixOS container is the changed service, or an instance of it.
func (c Change) isOf(unit string) bool {
	container, inside := host.SplitUnit(unit)
	name, isService := strings.CutSuffix(inside, ".service")
	prefix := ""
	if container != "" {
		prefix = "container@" + container + "/"
	}
	template, _, isInstance := strings.Cut(name, "@")
	return isService && (c.Service == prefix+name || (isInstance && c.Service == prefix+template+"@"))
}

// Left returns the other systems that the host has begun to run since its last boot entry. The guard, a reboot and a killed deployer
// leave no other trace of them. A part of the history may lack that boot entry, so it proves nothing.
func Left(h host.Host) []string {
	if len(h.Generations) == 0 {
		return nil
	}
	return lists.Without(h.Tried, []string{h.BaseOf(h.Running)})
}
