package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Collection is what the verb gc does on a host.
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
	// Note names the generations that stay although the setting doesn't ask for them.
	Note string
}

// Collection decides what the verb gc does on the plan's host.
func (p *Plan) Collection() Collection {
	h := p.Host
	switch {
	case h.Hold != nil && !p.Orphaned:
		return Collection{End: ends(verdict.Locked, h.Hold.String()+" is under way")}
	case verdict.UnderWay(h):
		return Collection{End: ends(verdict.Locked, verdict.Difference{Kind: verdict.SwitchUnderWay}.String())}
	case p.Node.NoSystem:
		return Collection{}
	}
	// Days alone keep the newest generation too. An explicit 0 keeps all, as it does in a deploy, but the map's yields to --keep-days.
	keep := p.retention()
	if !keep.Since.IsZero() {
		byFlag := p.Deploy.KeepDays != nil && p.Deploy.Keep == nil
		if p.Settings.Keep == nil || (byFlag && keep.Newest == 0) {
			keep.Newest = 1
		}
	}
	c := Collection{Generations: surplus(keep, h), Default: h.BootEntry}
	c.Stale = h.BootLayout.StaleEntries(h.BootLayout.Installers[cmp.Or(h.NextBoot(), h.Profile)].Kind)
	if h.Container != "" {
		c.Default = h.Profile
	}
	if keep.Newest == 0 {
		c.Spare = surplus(verdict.Retention{Newest: 1}, h)
	} else {
		c.Note = keptNote(keep, h, c.Generations)
	}
	why := cmp.Or(whyMenuMustStay(h, c.Default), h.BootLayout.DeleteGenerations(c.Default, c.Generations).Problem())
	switch {
	case why == "":
	case len(c.Generations) > 0:
		return Collection{Blocked: refuses("no generation was deleted, because "+why, 0)}
	case c.Stale > 0:
		c.Stale, c.Note = 0, "the boot menu keeps the entries of deleted generations, because "+why
	}
	return c
}

// RewritesMenu reports whether the boot loader's installer has to run.
func (c Collection) RewritesMenu() bool { return len(c.Generations) > 0 || c.Stale > 0 }

// surplus are the generations that the rule doesn't keep, and that the host needs for nothing.
func surplus(keep verdict.Retention, h host.Host) []int {
	return verdict.Surplus(keep, h, h.BaseOf(h.Running), h.Generation)
}

// oldGenerations are all but the current one.
func oldGenerations(h host.Host) (numbers []int) {
	for _, g := range h.Generations {
		if g.Number != h.Generation {
			numbers = append(numbers, g.Number)
		}
	}
	return numbers
}

// BootNote says why the collection leaves the boot partition too full for a kernel; empty if it doesn't. measured is the
// free space after the collection, or nil for a preview.
func (c Collection) BootNote(before host.Host, measured *int64) string {
	const smallestKernel = 8 << 20
	forecast := before.BootLayout.DeleteGenerations(c.Default, c.Generations)
	boot, known := forecast.After.Main()
	if !known || boot.WithStore || (measured == nil && forecast.Unknown != "") {
		return ""
	}
	free := *cmp.Or(measured, &boot.Free)
	kept := before.BootLayout.DeleteGenerations(c.Default, oldGenerations(before)).After.FreedSince(forecast.After)
	present := before.BootLayout.Systems[c.Default]
	switch {
	case kept > bootmenu.Margin && free < present.Kernel.Size+present.Initrd.Size:
		return "this leaves no room for another kernel in /boot, because the old generations that gc keeps take " + bytesize.Text(kept)
	case kept <= bootmenu.Margin && free < smallestKernel:
		return "this leaves no room for another kernel in /boot; look for other files there"
	}
	return ""
}

// keptNote says why generations stay that the rule would delete, or that the rule keeps all; empty otherwise.
func keptNote(keep verdict.Retention, h host.Host, deleted []int) string {
	var kept []string
	byRule := keep.Keeps(h.Generations)
	for _, g := range h.Generations {
		if slices.Contains(byRule, g.Number) || slices.Contains(deleted, g.Number) {
			continue
		}
		why := "for a rollback"
		switch g.System {
		case h.BaseOf(h.Running):
			why = "running"
		case h.BaseOf(h.BootEntry), h.Profile:
			why = "the default"
		case h.BaseOf(h.Booted):
			why = "the host booted from it"
		}
		kept = append(kept, fmt.Sprintf("generation %d (%s)", g.Number, why))
	}
	switch {
	case len(kept) > 0:
		return "also keeps " + strings.Join(kept, ", ")
	case len(deleted) == 0:
		return fmt.Sprintf("the setting keeps every generation; the host has %d", len(h.Generations))
	}
	return ""
}

// whyMenuMustStay says why the boot menu can't be made again with the same default entry; empty if it can.
func whyMenuMustStay(h host.Host, entry string) string {
	switch {
	case h.Trial.Left:
		return "a trial boot has not been finished; run apply to finish it"
	case h.Generation == 0:
		return "the system profile leads to no generation; run apply first"
	case entry == "":
		return "the host's default boot entry can't be read, and a new menu might change it; apply --keep-generations can delete them"
	case h.BootsOnce:
		return "an entry is set for the next boot only, and a new boot menu would make it the default; reboot or cancel that first"
	case h.SpentEntry != "" || !slices.ContainsFunc(h.Generations, func(g host.Generation) bool { return g.System == entry }):
		return "a new boot menu would have another default entry; run apply or rollback first"
	}
	return ""
}

// Verify compares the host after the deletion with the one before.
func (c Collection) Verify(before, now host.Host) error {
	if now.BootEntry != before.BootEntry {
		return fmt.Errorf("the boot loader has changed the default entry from %s to %s; run apply to correct that", before.BootEntry, cmp.Or(now.BootEntry, "an unreadable one"))
	}
	for _, g := range now.Generations {
		if slices.Contains(c.Generations, g.Number) {
			return fmt.Errorf("generation %d is still there", g.Number)
		}
	}
	return nil
}
