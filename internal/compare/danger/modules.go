package danger

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file has what the rules do with the node's moveData and postgresUpgrade lines, and how they offer one.

// Modules are the node's lines that move or upgrade data.
type Modules struct {
	Moves    []MoveLine
	Upgrades []nodemap.PostgresUpgrade
	// Earlier are the lines that the node has had. A revert removes one together with its change, and its folders still have data.
	Earlier []system.MoveLine
	// MayLackLibrary says that the flake is not known to have the input deploy-ssh, which a new line needs.
	MayLackLibrary bool
}

// MoveLine is a use of moveData, and what this deploy does about it.
type MoveLine struct {
	system.MoveLine
	// Step is the name of its step. IsDue is set if that will run, and MayBeDue if the host has not said yet whether it will.
	Step            string
	IsDue, MayBeDue bool
}

// ModulesOf returns those of a node, none of which is due.
func ModulesOf(node nodemap.Node) Modules {
	moves := lists.Map(node.DataMoves(), func(m nodemap.DataMove) MoveLine {
		return MoveLine{MoveLine: system.MoveLine{Units: m.Services, From: m.From, To: m.To}, Step: m.Step}
	})
	return Modules{Moves: moves, Upgrades: node.PostgresUpgrades()}
}

// Lines are the present and the earlier uses of moveData.
func (m Modules) Lines() []system.MoveLine {
	return append(lists.Map(m.Moves, func(l MoveLine) system.MoveLine { return l.MoveLine }), m.Earlier...)
}

// lineHasDataAt reports whether a system uses a folder of a moveData line that overlaps with a mount point.
func (c *Change) lineHasDataAt(s System, point string) bool {
	return slices.ContainsFunc(c.Modules.Lines(), func(l system.MoveLine) bool {
		return slices.ContainsFunc(l.FoldersIn(s.System), func(folder string) bool { return isWithin(folder, point) || isWithin(point, folder) })
	})
}

// copiesFolderInUse finds the services that would go on writing to a folder while moveData copies it.
func copiesFolderInUse(c *Change) (all []finding) {
	for _, line := range c.Modules.Moves {
		isShown := slices.ContainsFunc(c.moves(), func(m system.Move) bool { return isWithin(system.Private(m.From), system.Private(line.From)) })
		if !line.IsDue && !(line.MayBeDue && isShown) {
			continue
		}
		others := line.Unstopped(c.Old.System)
		complete := moveData(slices.Concat(line.Units, others), line.From, line.To)
		for _, unit := range others {
			all = append(all, finding{
				subject: unit, causedByStep: true,
				text:   fmt.Sprintf("%s also keeps its data in %s, and would go on running while moveData copies that", unit, line.From),
				advice: "List every such service in the node's line: " + moduleLine(complete),
			})
		}
	}
	return all
}

func moduleLine(use string) string { return "`modules = [ (deploy-ssh.lib." + use + ") ];`" }

// newLine offers a module to a node that has no line for it.
func (m Modules) newLine(use string) string {
	offer := "put this in the node: " + moduleLine(use)
	usesLibrary := len(m.Moves) > 0 || len(m.Upgrades) > 0
	if m.MayLackLibrary && !usesLibrary {
		offer += "\nThat needs the flake input deploy-ssh; see docs/install.md#pin-deploy-ssh-in-your-flake."
	}
	return offer
}

func moveData(units []string, from, to string) string {
	service := strings.Join(lists.Map(units, nixString), " ")
	if len(units) > 1 {
		service = "[ " + service + " ]"
	}
	return fmt.Sprintf("moveData { service = %s; from = %s; to = %s; }", service, nixString(from), nixString(to))
}

// neverRuns explains the usual reasons why a module that the node has leaves the data where it is.
const neverRuns = ", which doesn't run with `--no-steps`, or with `--goal boot` alone."

// offerMove says how to let moveData make a copy; empty if the module can't. A rollback waits for no step.
func (c *Change) offerMove(pair Copy, state CopyState) string {
	from, place, units := pair.From, c.preview(pair.To), c.unitsToStop(pair.From)
	services := lists.Filter(units, func(unit string) bool { return strings.HasSuffix(unit, ".service") }) // it finds the sockets itself
	knowsServices := len(services) > 0 && !strings.Contains(strings.Join(services, ""), "*")
	areTwoFolders := isMounted(place) && !isWithin(place, from) && !isWithin(from, place) && !slices.Contains(c.Host.Kinds[from], isFile)
	if c.Rollback || !areTwoFolders {
		return ""
	}
	offer := "To let the deploy copy the files, "
	if state.isInTheWay() {
		offer += "move " + place + " aside, and "
	}
	for _, line := range c.Modules.Moves {
		switch {
		case line.brings(from, place) && state.isInTheWay():
			return offer + "try again with the node's moveData line" + neverRuns
		case line.brings(from, place):
			return "The node already has a moveData line for these folders" + neverRuns
		case isSameFolder(line.From, from):
			return offer + "change `to` in the node's moveData line from " + nixString(line.To) + " to " + nixString(place) + "."
		}
	}
	if !knowsServices {
		return ""
	}
	if slices.ContainsFunc(c.Modules.Moves, func(line MoveLine) bool { return line.brings(place, from) }) {
		return offer + "replace the node's moveData line for " + place + " with this: " + moduleLine(moveData(services, from, place))
	}
	return offer + c.Modules.newLine(moveData(services, from, place))
}

// brings reports whether the line copies a folder to a place, also as a part of a larger folder.
func (l MoveLine) brings(from, to string) bool {
	from, source := system.Private(from), system.Private(l.From)
	return isWithin(from, source) && isSameFolder(path.Join(l.To, strings.TrimPrefix(from, source)), to)
}

func isSameFolder(a, b string) bool { return system.Private(a) == system.Private(b) }

// offerUpgrade says how to let postgresUpgrade bring a cluster to another major version.
func (c *Change) offerUpgrade(from, to int) string {
	const offer = "To let the deploy upgrade the data, "
	switch {
	case slices.Contains(c.Modules.Upgrades, nodemap.PostgresUpgrade{From: from, To: to}):
		return "The node already has a postgresUpgrade line for these versions" + neverRuns
	case len(c.Modules.Upgrades) > 0:
		return fmt.Sprintf(offer+"change the versions in the node's postgresUpgrade line to `from = %d; to = %d;`.", from, to)
	}
	return offer + c.Modules.newLine(fmt.Sprintf("postgresUpgrade { from = %d; to = %d; }", from, to))
}
