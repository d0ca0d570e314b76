package files

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// switching has what decides about the units when a host switches from one system to the other.
type switching struct {
	before, after units.System
	// unknown says what the activation may do beyond that.
	unknown []string
	// hasUnits is set if both systems have units, and all is collected.
	hasUnits, done bool
}

// HasUnits reports whether [Comparison.Predict] has anything to go by.
func (c *Comparison) HasUnits() bool { return c.switching != nil }

// ChangesUserUnits reports whether [Comparison.Predict] needs to know the units of users.
func (c *Comparison) ChangesUserUnits() bool {
	return c.HasUnits() && !maps.Equal(c.switching.before.UserUnits, c.switching.after.UserUnits)
}

// Changing returns those inputs of services that the switch may change.
func (c *Comparison) Changing(inputs []host.Watched) []host.Watched {
	changed := slices.Collect(maps.Keys(c.switching.after.Changed))
	return lists.Filter(inputs, func(in host.Watched) bool {
		return in.Unit != host.NoUnit && slices.ContainsFunc(changed, func(file string) bool {
			matches, _ := path.Match(strings.ReplaceAll(in.Path, "%i", "*"), file)
			return matches
		})
	})
}

// Predict says what the switch would do to the units of a host.
func (c *Comparison) Predict(h units.Host) units.Prediction {
	p := units.Predict(c.switching.before, c.switching.after, h)
	p.Unknown = append(p.Unknown, c.switching.unknown...)
	return p
}

// collect takes what the stores have said so far, and asks for the rest.
func (s *switching) collect(c *comparison) {
	if s.done {
		return
	}
	var oldReady, newReady, scriptsReady bool
	s.before, oldReady = c.unitsOf(c.old)
	s.after, newReady = c.unitsOf(c.new)
	s.unknown, scriptsReady = c.activationRequests()
	s.done = oldReady && newReady && scriptsReady && c.prefetched
	s.hasUnits = oldReady && newReady && len(s.before.Units) > 0 && len(s.after.Units) > 0
}

// restartsUserUnitsSince is the first release whose switch restarts changed user units.
const restartsUserUnitsSince = "26.05"

var release = regexp.MustCompile(`\b\d\d\.(?:05|11)`)

// unitsOf adds the versions of systemd and of the switch to the units of a system.
func (c *comparison) unitsOf(s *side) (system units.System, ready bool) {
	system = s.Switch
	if len(system.Units) == 0 {
		return system, true
	}
	config, _, ready := c.text(s, s.Toplevel+"/etc/systemd/system.conf")
	system.Manager = c.locate(s, s.Toplevel+"/systemd").path + " " + config.path
	version := release.FindString(s.Label)
	system.LeavesUserUnits = version != "" && version < restartsUserUnitsSince
	return system, ready
}

// managesUnits matches a script that asks for a restart or a reload, or does one itself.
var managesUnits = regexp.MustCompile(`(?m)^[^#\n]*(activation-re(start|load)-list|systemctl\b.*\b(start|stop|restart|reload)\b)`)

// activationRequests looks for restarts that only running the activation would reveal.
func (c *comparison) activationRequests() (unknown []string, ready bool) {
	_, activate, ready := c.text(c.new, c.new.Toplevel+"/activate")
	scripts := []string{activate.Text}
	for _, file := range c.references(c.new, activate.Text) {
		if !c.inPackage(file) && c.locate(c.new, file).kind != directory {
			_, script, known := c.text(c.new, file)
			scripts, ready = append(scripts, script.Text), ready && known
		}
	}
	mayManage := func(script string) bool {
		return (strings.Contains(script, "systemctl") || strings.Contains(script, "activation-re")) && managesUnits.MatchString(script)
	}
	if slices.ContainsFunc(scripts, mayManage) || (activate.Real != "" && !activate.Whole) {
		unknown = append(unknown, "the activation script may restart or reload more units")
	}
	var named []string
	for _, root := range c.came {
		if strings.HasPrefix(c.nameOf(root), "manifest") {
			manifest := parseManifest(c.contents[root].Text)
			for _, s := range slices.Concat(manifest.Secrets, manifest.Templates) {
				named = lists.Union(named, s.RestartUnits, s.ReloadUnits)
			}
		}
	}
	if len(named) > 0 {
		unknown = append(unknown, "sops-nix restarts or reloads these units if their secrets change: "+strings.Join(named, ", "))
	}
	return unknown, ready
}
