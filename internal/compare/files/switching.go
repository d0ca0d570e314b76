package files

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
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
	return c.HasUnits() && !maps.Equal(c.switching.before.UserFiles, c.switching.after.UserFiles)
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
	s.hasUnits = oldReady && newReady && s.before.Files != nil && s.after.Files != nil
}

const userUnitsFolder = "/etc/systemd/user"

// restartsUserUnitsSince is the first release whose switch restarts changed user units.
const restartsUserUnitsSince = "26.05"

var release = regexp.MustCompile(`\b\d\d\.(?:05|11)`)

// unitsOf reads the units of a system. Files is nil if it has none.
func (c *comparison) unitsOf(s *side) (system units.System, ready bool) {
	system.Files, ready = c.unitFiles(s, unitsFolder)
	if system.Files == nil {
		return system, ready
	}
	userReady := true
	if c.locate(c.old, c.old.Toplevel+userUnitsFolder) != c.locate(c.new, c.new.Toplevel+userUnitsFolder) {
		system.UserFiles, userReady = c.unitFiles(s, userUnitsFolder)
	}
	_, fstab, fstabReady := c.text(s, s.Toplevel+"/etc/fstab")
	config, _, configReady := c.text(s, s.Toplevel+"/etc/systemd/system.conf")
	system.Fstab, system.Manager = fstab.Text, c.locate(s, s.Toplevel+"/systemd").path+" "+config.path
	version := release.FindString(s.Label)
	system.LeavesUserUnits = version != "" && version < restartsUserUnitsSince
	return system, ready && userReady && fstabReady && configReady
}

// unitFiles reads a folder of units. It returns nil if there is none.
func (c *comparison) unitFiles(s *side, dir string) (_ map[string]units.File, ready bool) {
	folder, ready := c.identify(c.locate(s, s.Toplevel+dir))
	if !ready || folder.kind != directory {
		return nil, ready
	}
	if names, ready := c.names(folder.path); names == nil {
		return nil, ready
	}
	all := map[string]units.File{}
	c.below(folder.path, func(e Entry) {
		name := strings.TrimPrefix(e.Path, folder.path+"/")
		if isDependencyLink(name) {
			all[name] = units.File{}
			return
		}
		n, content, known := c.text(s, e.Path)
		ready = ready && known
		switch {
		case n.path == "/dev/null", c.maskedBehind(n):
			all[name] = units.File{Masked: true}
		case n.kind == unfollowed && !strings.Contains(n.path, "/"):
			all[name] = units.File{Alias: n.path}
		case n.kind != missing && n.kind != directory:
			all[name] = units.File{Text: content.Text, Unread: !content.Whole}
		}
	})
	return all, ready
}

// maskedBehind recognizes a disabled unit that was not listed: a link to /dev/null in a store path unit-NAME-disabled
// (nixos/lib/systemd-lib.nix).
func (c *comparison) maskedBehind(n node) bool {
	return n.kind == unfollowed && strings.HasSuffix(c.root(n.path), "-disabled")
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
			named = lists.Union(named, unitsOfSecrets(c.contents[root].Text))
		}
	}
	if len(named) > 0 {
		unknown = append(unknown, "sops-nix restarts or reloads these units if their secrets change: "+strings.Join(named, ", "))
	}
	return unknown, ready
}

// unitsOfSecrets returns the units in a manifest of sops-nix.
func unitsOfSecrets(text string) (all []string) {
	manifest := parseManifest(text)
	for _, s := range slices.Concat(manifest.Secrets, manifest.Templates) {
		all = slices.Concat(all, s.RestartUnits, s.ReloadUnits)
	}
	return all
}
