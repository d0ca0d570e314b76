package fleet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// profileNamed is a profile of a node: "home" is home-manager's, "system" is nix-darwin's, and any other is a custom one.
func profileNamed(name string) nodemap.Profile {
	p := nodemap.Profile{Name: name, Kind: nodemap.ProfileCustom, Activate: "bin/start", Package: storepath.MustParse(packageOf(name, "new"))}
	p.DrvPath = storepath.MustParse(p.Package.String() + ".drv")
	switch name {
	case "home":
		p.Kind, p.User, p.Activate = nodemap.ProfileHome, "alice", ""
	case nodemap.SystemProfile:
		p.Kind, p.User, p.Activate = nodemap.ProfileDarwin, nodemap.Root, ""
	}
	return p
}

// dropSystem leaves a node with its profiles and steps.
func dropSystem(node *nodemap.Node) {
	node.NoSystem, node.Toplevel, node.DrvPath = true, storepath.Path{}, storepath.Path{}
	node.Secrets, node.DuringReboot, node.Deploy.Specialisation = nil, nil, nil
}

// chooseProfiles gives two nodes in five some profiles, and takes the NixOS system from half of those.
func (j *randomJob) chooseProfiles(m *member, node *nodemap.Node) {
	usual := j.random
	j.random = j.profileDice
	defer func() { j.random = usual }()
	if j.random.IntN(5) >= 2 {
		return
	}
	names, shared := oneOf(j, []string{"home"}, []string{"app"}, []string{"home", "app"}), len(m.members) > 1
	if j.maybe(2, "no system") {
		dropSystem(node)
		// A later node can lead to the first one's machine, and needs NixOS there.
		if os := oneOf(j, "", otherLinux, macOS); os != "" && !shared && (node.Name != "a" || j.single) {
			j.say("runs " + os)
			fresh := newMachine(m.id)
			fresh.members, fresh.holds, fresh.drops, fresh.now = m.members, m.holds, m.drops, m.now
			fresh.switches, fresh.restarts, fresh.buildFails = m.switches, m.restarts, m.buildFails
			fresh.leaveNixOS(os)
			m.machine, node.NoNixOS, node.Expect = fresh, true, nodemap.Expect{}
			m.locked.Store(false)
			m.user = j.maybe(3, "no root")
		}
	}
	if m.os == macOS && !m.user {
		names = append([]string{nodemap.SystemProfile}, names[:len(names)-1]...)
	}
	for i, name := range names {
		p := profileNamed(name)
		j.say("profile " + name)
		p.First = !node.NoSystem && i == 0 && j.maybe(4, "first")
		node.Profiles = append(node.Profiles, p)
		if !shared {
			j.chooseProfileState(m.machine, p)
		}
	}
}

// chooseProfileState gives a profile its past, and its troubles.
func (j *randomJob) chooseProfileState(m *machine, want nodemap.Profile) {
	old, wanted := packageOf(want.Name, "old"), want.Package.String()
	p := m.addProfile(want.Name, want.Kind, packageOf(want.Name, "first"), old)
	m.flaws = maps.Clone(m.flaws)
	if m.flaws == nil {
		m.flaws = map[string]systemFlaw{}
	}
	past := oneOf(j, "", "", "", "", "", "", "is missing", "is up to date", "is up to date", "has another script", "was cut off", "has unfinished steps",
		"is only linked", "somebody activates it", "somebody activates another")
	if want.Kind == nodemap.ProfileCustom && past == "is only linked" { // nothing would show that
		past = ""
	}
	j.say(past)
	switch past {
	case "is missing":
		p = m.addProfile(want.Name, want.Kind)
	case "is up to date":
		p.switchTo(wanted)
	case "has another script":
		p.switchTo(wanted)
		p.scripts[wanted] = "bin/older"
	case "was cut off":
		p.set(wanted)
		p.active, p.runs = "", []*fakeProfileRun{{number: 1, id: "theirs", pkg: wanted, state: "cut"}}
	case "has unfinished steps":
		p.switchTo(wanted)
		p.runs = []*fakeProfileRun{{number: 1, id: "theirs", pkg: wanted, state: "ended", result: "3 0 -", open: "2 " + old}}
	case "is only linked":
		p.set(wanted)
	case "somebody activates it", "somebody activates another":
		pkg := map[bool]string{true: wanted, false: rivalPackage}[past == "somebody activates it"]
		usual := m.switches
		m.switches = oneOf(j, usual, time.Minute)
		m.beginProfileRun(nil, p, shellVars{"id": "theirs", "number": "1", "package": pkg, "activation": want.Activate})
		m.switches = usual
	}

	flaw := oneOf(j, flawExits, flawExits, flawIdle, flawHangs, flawKilled, flawLocksOut, flawLocksOut)
	undetectable := flaw == flawIdle && (want.Kind == nodemap.ProfileCustom || p.running == wanted)
	alreadyLocked := flaw == flawLocksOut && (p.running == wanted || past == "somebody activates it")
	if !undetectable && !alreadyLocked && j.trouble(2, fmt.Sprintf("in the new %s %s", want.Name, flaw)) {
		m.flaws[wanted] = flaw
	}
	if j.trouble(12, "the old one fails") {
		m.flaws[old] = flawExits
	}
	p.noUser, p.readOnly = j.trouble(30, "its user is missing"), j.trouble(30, "its folder is read-only")
}

// mayLockOut reports whether a deploy of the node may come to a login that hangs.
func (m *member) mayLockOut(node nodemap.Node) bool {
	_, badKey := node.Secrets["sshd"]
	badStep := slices.ContainsFunc(slices.Concat(node.Before, node.After), func(s nodemap.Step) bool { return slices.Contains(s.Run.Words, "lock out") })
	return m.drops && (badKey || badStep || slices.Contains(slices.Collect(maps.Values(m.flaws)), flawLocksOut))
}
