package fleet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// dropSystem leaves a node with its profiles and steps.
func dropSystem(node *nodemap.Node) {
	node.NoSystem, node.Toplevel, node.DrvPath = true, storepath.Path{}, storepath.Path{}
	node.Secrets, node.DuringReboot, node.Deploy.Specialisation = nil, nil, nil
}

// chooseProfiles gives two nodes in five some profiles, and takes the NixOS system from half of those.
func (j *randomJob) chooseProfiles(m *hosttest.Node, node *nodemap.Node) {
	usual := j.random
	j.random = j.profileDice
	defer func() { j.random = usual }()
	if j.random.IntN(5) >= 2 {
		return
	}
	names, shared := oneOf(j, []string{"home"}, []string{"app"}, []string{"home", "app"}), len(m.Nodes) > 1
	if j.maybe(2, "no system") {
		dropSystem(node)
		// A later node can lead to the first one's machine, and needs NixOS there.
		if os := oneOf(j, "", hosttest.OtherLinux, hosttest.MacOS); os != "" && !shared && (node.Name != "a" || j.single) {
			j.say("runs " + os)
			fresh := hosttest.NewMachine(m.ID)
			fresh.Nodes, fresh.Checks, fresh.DropsPackets, fresh.Now = m.Nodes, m.Checks, m.DropsPackets, m.Now
			fresh.SwitchTime, fresh.RebootTime, fresh.BuildFails = m.SwitchTime, m.RebootTime, m.BuildFails
			fresh.LeaveNixOS(os)
			m.Machine, node.NoNixOS, node.Expect = fresh, true, nodemap.Expect{}
			m.DiskLocked.Store(false)
			m.NonRoot = j.maybe(3, "no root")
		}
	}
	if m.OS == hosttest.MacOS && !m.NonRoot {
		names = append([]string{nodemap.SystemProfile}, names[:len(names)-1]...)
	}
	for i, name := range names {
		p := hosttest.ProfileNamed(name)
		j.say("profile " + name)
		p.First = !node.NoSystem && i == 0 && j.maybe(4, "first")
		node.Profiles = append(node.Profiles, p)
		if !shared {
			j.chooseProfileState(m.Machine, p)
		}
	}
}

// chooseProfileState gives a profile its past, and its troubles.
func (j *randomJob) chooseProfileState(m *hosttest.Machine, want nodemap.Profile) {
	old, wanted := hosttest.PackageOf(want.Name, "old"), want.Package.String()
	p := m.AddProfile(want.Name, want.Kind, hosttest.PackageOf(want.Name, "first"), old)
	m.Flaws = maps.Clone(m.Flaws)
	if m.Flaws == nil {
		m.Flaws = map[string]hosttest.Flaw{}
	}
	past := oneOf(j, "", "", "", "", "", "", "is missing", "is up to date", "is up to date", "has another script", "was cut off", "has unfinished steps",
		"is only linked", "somebody activates it", "somebody activates another")
	if want.Kind == nodemap.ProfileCustom && past == "is only linked" { // nothing would show that
		past = ""
	}
	j.say(past)
	switch past {
	case "is missing":
		p = m.AddProfile(want.Name, want.Kind)
	case "is up to date":
		p.SwitchTo(wanted)
	case "has another script":
		p.SwitchTo(wanted)
		p.Scripts[wanted] = "bin/older"
	case "was cut off":
		p.Set(wanted)
		p.Active, p.Runs = "", []*hosttest.ProfileRun{{Number: 1, ID: "theirs", Package: wanted, State: "cut"}}
	case "has unfinished steps":
		p.SwitchTo(wanted)
		p.Runs = []*hosttest.ProfileRun{{Number: 1, ID: "theirs", Package: wanted, State: "ended", Result: "3 0 -", Open: "2 " + old}}
	case "is only linked":
		p.Set(wanted)
	case "somebody activates it", "somebody activates another":
		pkg := map[bool]string{true: wanted, false: hosttest.RivalPackage}[past == "somebody activates it"]
		usual := m.SwitchTime
		m.SwitchTime = oneOf(j, usual, time.Minute)
		m.BeginProfileRun(nil, p, hosttest.Vars{"id": "theirs", "number": "1", "package": pkg, "activation": want.Activate})
		m.SwitchTime = usual
	}

	flaw := oneOf(j, hosttest.FlawExits, hosttest.FlawExits, hosttest.FlawIdle, hosttest.FlawHangs, hosttest.FlawKilled, hosttest.FlawLocksOut, hosttest.FlawLocksOut)
	undetectable := flaw == hosttest.FlawIdle && (want.Kind == nodemap.ProfileCustom || p.Running == wanted)
	alreadyLocked := flaw == hosttest.FlawLocksOut && (p.Running == wanted || past == "somebody activates it")
	if !undetectable && !alreadyLocked && j.trouble(2, fmt.Sprintf("in the new %s %s", want.Name, flaw)) {
		m.Flaws[wanted] = flaw
	}
	if j.trouble(12, "the old one fails") {
		m.Flaws[old] = hosttest.FlawExits
	}
	p.NoUser, p.ReadOnly = j.trouble(30, "its user is missing"), j.trouble(30, "its folder is read-only")
}

// mayLockOut reports whether a deploy of the node may come to a login that hangs.
func mayLockOut(m *hosttest.Node, node nodemap.Node) bool {
	_, badKey := node.Secrets["sshd"]
	badStep := slices.ContainsFunc(slices.Concat(node.Before, node.After), func(s nodemap.Step) bool { return slices.Contains(s.Run.Words, "lock out") })
	return m.DropsPackets && (badKey || badStep || slices.Contains(slices.Collect(maps.Values(m.Flaws)), hosttest.FlawLocksOut))
}
