package generations

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Host is what gc knows about a host's generations and its boot loader.
type Host struct {
	// Generations are those of the system profile, the oldest first. Current is the number of the one that it leads to, or 0,
	// and Profile its system.
	Generations []host.Generation
	Current     int
	Profile     string
	// BootEntry is the system of the boot loader's default entry, and NextBoot what a reboot starts. Each is empty if it is unknown.
	BootEntry, NextBoot string
	// Bases are the running, the booted and the default system. A specialisation is given as its base, which has the generation.
	Bases struct{ Running, Booted, BootEntry string }

	IsContainer        bool
	HasUnfinishedTrial bool
	// BootsOnce says that BootEntry is set for the next boot only.
	BootsOnce bool
	// SkipsDefault says that systemd-boot skips its configured default, because too many boots of it have failed.
	SkipsDefault bool
	Layout       bootmenu.Layout
}

// GCInput decides what the verb gc does on a host.
type GCInput struct {
	Host     Host
	Settings Settings
	// Lock is that of another deploy that is still alive; nil if there is none.
	Lock           *host.Hold
	SwitchUnderWay bool
	// NoSystem says that the node has only other profiles, whose generations we leave alone.
	NoSystem bool
	// Surplus is [verdict.Surplus] for this host, as it is now.
	Surplus func(keep verdict.Retention) []int
}

// Collection is what the verb gc does on a host, besides collecting garbage.
type Collection struct {
	// End, if not nil, leaves the host alone.
	End *verdict.Decision
	// Generations are those to delete, and Default is the system that must stay the default boot entry.
	Generations []int
	Default     string
	// Stale counts the boot entries to remove because something else has deleted their generations.
	Stale int
	// Blocked, if not nil, says why the generations that should go have to stay. The garbage is collected anyway.
	Blocked *verdict.Decision
	// Spare are the generations that the host doesn't need, if no setting says how many to keep.
	Spare []int

	host Host
	// alsoKept stay although the settings don't ask for them, and keepsAll says that the settings leave nothing to delete.
	alsoKept []kept
	keepsAll bool
	// keepsStale is why stale boot entries stay.
	keepsStale MenuObstacle
}

// DecideGC decides what the verb gc does on a host.
func DecideGC(in GCInput) Collection {
	h := in.Host
	switch {
	case in.Lock != nil:
		return Collection{End: lockedBy(in.Lock)}
	case in.SwitchUnderWay:
		return Collection{End: lockedBySwitch()}
	case in.NoSystem:
		return Collection{host: h}
	}
	keep := in.Settings.retentionOfGC()
	c := Collection{Generations: in.Surplus(keep), Default: h.defaultSystem(), Stale: h.staleEntries(), host: h}
	if keep.Newest == 0 {
		c.Spare = in.Surplus(verdict.Retention{Newest: 1})
	} else {
		c.alsoKept = h.alsoKept(keep, c.Generations)
		c.keepsAll = len(c.Generations) == 0
	}

	obstacle := h.menuObstacle(c.Default, c.Generations)
	switch {
	case !obstacle.exists():
	case len(c.Generations) > 0:
		return Collection{Blocked: blockedBy(obstacle), host: h}
	case c.Stale > 0:
		c.Stale = 0
		c.keepsStale = obstacle
	}
	return c
}

// RewritesMenu reports whether the boot loader's installer has to run.
func (c Collection) RewritesMenu() bool { return len(c.Generations) > 0 || c.Stale > 0 }

// retentionOfGC lets days alone delete generations. An explicit 0 keeps all, as in a deploy, but the node map's 0 yields to --keep-days.
func (s Settings) retentionOfGC() verdict.Retention {
	keep := s.retention()
	flagOverrulesMap := s.DaysByFlag && !s.NewestByFlag
	goesByDays := !s.HasNewest || flagOverrulesMap
	if s.Days > 0 && goesByDays {
		keep.Newest = max(keep.Newest, 1)
	}
	return keep
}

// defaultSystem is what the host must still boot afterwards. A container has no boot loader, and starts its profile.
func (h Host) defaultSystem() string {
	if h.IsContainer {
		return h.Profile
	}
	return h.BootEntry
}

func (h Host) staleEntries() int {
	installer := h.Layout.Installers[cmp.Or(h.NextBoot, h.Profile)]
	return h.Layout.StaleEntries(installer.Kind)
}

// Old are the numbers of all generations but the current one.
func Old(all []host.Generation, current int) []int {
	var numbers []int
	for _, g := range all {
		if g.Number != current {
			numbers = append(numbers, g.Number)
		}
	}
	return numbers
}

// kept is a generation that stays because the host needs it.
type kept struct {
	number int
	use    use
}

type use int

const (
	forRollback use = iota
	isRunning
	isDefault
	wasBooted
)

func (h Host) alsoKept(keep verdict.Retention, deleted []int) []kept {
	var all []kept
	bySettings := keep.Keeps(h.Generations)
	for _, g := range h.Generations {
		if !slices.Contains(bySettings, g.Number) && !slices.Contains(deleted, g.Number) {
			all = append(all, kept{g.Number, h.useOf(g.System)})
		}
	}
	return all
}

func (h Host) useOf(system string) use {
	switch system {
	case h.Bases.Running:
		return isRunning
	case h.Bases.BootEntry, h.Profile:
		return isDefault
	case h.Bases.Booted:
		return wasBooted
	}
	return forRollback
}

// MenuObstacle is why the boot menu can't be written again with the same default entry. The zero value is none.
type MenuObstacle struct {
	kind menuObstacleKind
	// forecast is the run of the installer, for installerWouldFail.
	forecast bootmenu.Forecast
}

type menuObstacleKind int

const (
	noObstacle menuObstacleKind = iota
	unfinishedTrial
	noCurrentGeneration
	unreadableDefault
	oneTimeEntry
	anotherDefault
	installerWouldFail
)

func (o MenuObstacle) exists() bool { return o.kind != noObstacle }

func (h Host) menuObstacle(defaultSystem string, deleted []int) MenuObstacle {
	hasGeneration := slices.ContainsFunc(h.Generations, func(g host.Generation) bool { return g.System == defaultSystem })
	switch {
	case h.HasUnfinishedTrial:
		return MenuObstacle{kind: unfinishedTrial}
	case h.Current == 0:
		return MenuObstacle{kind: noCurrentGeneration}
	case defaultSystem == "":
		return MenuObstacle{kind: unreadableDefault}
	case h.BootsOnce:
		return MenuObstacle{kind: oneTimeEntry}
	case h.SkipsDefault || !hasGeneration:
		return MenuObstacle{kind: anotherDefault}
	}
	if change := h.Layout.DeleteGenerations(defaultSystem, deleted); change.HasProblem() {
		return MenuObstacle{kind: installerWouldFail, forecast: change.Forecast}
	}
	return MenuObstacle{}
}

// Verify checks what the host shows after the deletion: its default entry, and its generations.
func (c Collection) Verify(bootEntry string, left []host.Generation) error {
	if bootEntry != c.host.BootEntry {
		return errDefaultChanged(c.host.BootEntry, bootEntry)
	}
	for _, g := range left {
		if slices.Contains(c.Generations, g.Number) {
			return errStillThere(g.Number)
		}
	}
	return nil
}

// Shortage says why the boot partition has no room for another kernel after gc. The zero value has room, or isn't known to lack it.
type Shortage struct {
	exists bool
	// keptBytes is what the old generations that stay take there. It is 0 if other files are to blame.
	keptBytes int64
}

// smallestKernel is the least room that a kernel and its initrd take.
const smallestKernel = 8 << 20

// Shortage judges the room on the boot partition. measured is the free space after the collection, or nil for a preview.
func (c Collection) Shortage(measured *int64) Shortage {
	layout := c.host.Layout
	forecast := layout.DeleteGenerations(c.Default, c.Generations)
	partition, isKnown := forecast.After.Main()
	isSeparate := isKnown && !partition.WithStore
	knowsRoom := measured != nil || forecast.IsKnown()
	if !isSeparate || !knowsRoom {
		return Shortage{}
	}
	free := *cmp.Or(measured, &partition.Free)
	withoutOld := layout.DeleteGenerations(c.Default, Old(c.host.Generations, c.host.Current))
	keptBytes := withoutOld.After.FreedSince(forecast.After)
	if keptBytes <= bootmenu.Margin {
		return Shortage{exists: free < smallestKernel}
	}
	if present := layout.Systems[c.Default]; free < present.Kernel.Size+present.Initrd.Size {
		return Shortage{exists: true, keptBytes: keptBytes}
	}
	return Shortage{}
}
