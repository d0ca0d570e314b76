package danger

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// essentials are patterns for the units without which a host doesn't finish its boot.
var essentials = []string{
	"sysinit.target", "basic.target", "local-fs.target", "remote-fs.target", "network*.target", "nss-*.target",
	"systemd-*", "dbus*", "cloud-init.service", "userborn.service", wrappersUnit,
}

// Needed returns those of some units that the boot, the network or a login may need. That is any unit that isn't an ordinary service,
// or an application's own target, such as postgresql.target.
func (s System) Needed(names []string) (needed []string) {
	g := s.bootGraph()
	all := slices.Concat(slices.Sorted(maps.Keys(s.Units)), slices.Sorted(maps.Keys(g.linked)), names)
	var roots []string
	earlier := map[string][]string{}
	for _, name := range all {
		if matchesAny(essentials, name) || host.LoginMayNeed(name) {
			roots = append(roots, name)
		}
		for _, later := range g.unit(name).Words("Before") {
			earlier[g.realName(later)] = append(earlier[g.realName(later)], name)
		}
	}
	vital := g.reach(roots, func(name string, u units.Settings) []string {
		return slices.DeleteFunc(slices.Concat(pulls(u), u.Words("After"), earlier[name]), func(other string) bool {
			return g.realName(other) == g.defaultTarget() || other == "multi-user.target" // they wait for every service
		})
	})
	required := g.reach([]string{g.defaultTarget()}, func(name string, u units.Settings) []string {
		return append(u.Words("Requires", "BindsTo"), strings.Fields(s.Units[name].Requires)...)
	})
	isService := func(name string) bool { return path.Ext(name) == ".service" }
	for _, name := range names {
		isOwnTarget := path.Ext(name) == ".target" && name != "multi-user.target" && slices.ContainsFunc(pulls(g.unit(name)), isService)
		isOrdinary := (isService(name) || isOwnTarget) && hasDefaults(g.unit(name))
		if !isOrdinary || vital[name] || required[name] {
			needed = append(needed, name)
		}
	}
	return needed
}
