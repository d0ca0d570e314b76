package record

import (
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// changes lists the units and secrets that a successful deploy has changed; nil if there are none.
func (r Outcome) changes() *report.Changes {
	var c report.Changes
	for _, entry := range r.sincePreceded() {
		switch e := entry.event.(type) {
		case Activated:
			log := e.Run.Switch.Changes
			// The log has only what the switch has asked for. systemd passes a stop on to other units, and skips a start if a condition fails.
			c.Restarted = append(c.Restarted, e.Run.Host.Units.Names(func(u host.Unit) bool { return u.Restarted })...)
			skipped := e.Run.Host.Units.Names(func(u host.Unit) bool { return u.Skipped && u.Active == "inactive" })
			log.Stopped = slices.Concat(log.Stopped, log.Restarted)
			log.Started = slices.DeleteFunc(slices.Concat(log.Started, log.Restarted), func(unit string) bool { return slices.Contains(skipped, unit) })
			for _, unit := range log.Stopped {
				// NixOS restarts most units by stopping them before the activation and starting them after it.
				if slices.Contains(log.Started, unit) {
					c.Restarted = append(c.Restarted, unit)
				} else {
					c.Stopped = append(c.Stopped, unit)
				}
			}
			c.Reloaded = slices.Concat(c.Reloaded, log.Reloaded, e.Run.Host.Reloaded)
			c.Started = append(c.Started, log.Started...)
			c.NotRestarted = append(c.NotRestarted, log.NotRestarted...)
			c.UserUnits = append(c.UserUnits, units.ByUnit(log.Users)...)
			c.Secrets = append(c.Secrets, log.Secrets...)
			c.RemovedSecrets = append(c.RemovedSecrets, log.RemovedSecrets...)
		case Restarted:
			c.Reloaded = append(c.Reloaded, e.After.Reloaded...)
			for _, unit := range e.Restarted {
				c.Restarted = append(c.Restarted, unit.Name)
			}
		case Placed:
			c.Secrets = append(c.Secrets, e.Names...)
		}
	}
	if _, kept := last[SecretsKept](r.Record); r.plan.Secrets.Due && !r.plan.Secrets.Restores && !kept && len(r.plan.Secrets.Spared) == 0 {
		for _, secret := range r.plan.Host.Secrets {
			if secret.State == host.SecretExtra {
				c.RemovedSecrets = append(c.RemovedSecrets, secret.Name)
			}
		}
	}
	if r.plan.Secrets.Restores {
		c.Secrets = append(c.Secrets, r.plan.Host.SecretFacts.Old...)
	}
	c.Restarted = notableUnits(c.Restarted, nil)
	c.Reloaded = notableUnits(c.Reloaded, c.Restarted)
	c.Started = notableUnits(c.Started, c.Restarted)
	c.Stopped = notableUnits(c.Stopped, slices.Concat(c.Restarted, c.Started))
	c.NotRestarted = notableUnits(c.NotRestarted, c.Restarted)
	c.Secrets, c.RemovedSecrets = lists.Union(c.Secrets), lists.Union(c.RemovedSecrets)
	if reflect.ValueOf(c).IsZero() {
		return nil
	}
	return &c
}

// containerMount matches the mounts that podman and Docker name after a container or a layer.
var containerMount = regexp.MustCompile(`-[0-9a-f]{64}\b.*\.mount$`)

// notableUnits sorts units, without the named ones and without those that any switch, login or container may start.
func notableUnits(units, named []string) []string {
	return lists.Union(slices.DeleteFunc(units, func(unit string) bool {
		return slices.Contains(named, unit) ||
			slices.Contains([]string{".target", ".slice", ".scope", ".device"}, path.Ext(unit)) ||
			unit == "systemd-tmpfiles-resetup.service" || containerMount.MatchString(unit) ||
			strings.HasPrefix(unit, "deploy-ssh-") && strings.Count(unit, "-") == 4 // our own runs
	}))
}
