package danger

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file finds out whether the files of a folder have arrived in another. People often copy them first, so only the host can tell.

// copies are the folders whose files the new system may show elsewhere, each with the place where the host has that now.
func (c *Change) copies() (all []Copy) {
	links := c.newLinks()
	for _, folder := range slices.Sorted(maps.Keys(links)) {
		all = append(all, Copy{folder, c.preview(links[folder])})
	}
	for _, m := range c.changedMounts() {
		if m.covers() {
			all = append(all, Copy{m.new.Point, c.preview(m.new.Point)})
		} else if c.heldData(m.old) {
			all = append(all, Copy{m.old.Point, c.preview(m.old.Point)})
		}
	}
	for _, m := range c.stateMoves() {
		all = append(all, Copy{m.From, c.preview(m.To)}, Copy{m.From, c.preview(system.Private(m.To))})
	}
	for _, m := range lists.Filter(c.clusters(), c.keepsVersion) {
		all = append(all, Copy{m.From, c.preview(m.To)})
	}
	return slices.Compact(all)
}

// dataFolders are the places in which the rules about data look for files.
func (c *Change) dataFolders() []string {
	all := lists.Map(c.wipes(), func(rule system.Rule) string { return rule.Path })
	for _, pair := range c.copies() {
		all = append(all, pair.From, pair.To)
	}
	for _, loss := range c.losses() {
		all = append(all, loss.Folder)
	}
	return all
}

// arrival says whether the new system will have the files of a folder at a path. It doesn't count them, because a mount may
// rightly have other files than the folder that it covers.
func (c *Change) arrival(from, to string) CopyState {
	place := c.preview(to)
	had, has := c.Host.hasFiles(from), c.willHaveFiles(to)
	facts, isCompared := c.Host.Copies[Copy{from, place}]
	switch {
	case has == yes && isCompared:
		return facts.State(from)
	case had == no || place == from:
		return complete
	case has == no && facts.hasOnlySettings() && len(c.goneRuntimeFolders(from)) > 0: // the copy that we advise leaves those out
		return complete
	case had == yes && has == no:
		return empty
	case had == yes && !isMounted(place):
		return unmounted
	}
	return unseen
}

// wholeArrival is [Change.arrival] for a folder that moves, whose copy must also be whole.
func (c *Change) wholeArrival(from, to string) CopyState {
	state := c.arrival(from, to)
	if state == complete && c.willHaveFiles(to) == yes && len(c.missing(from, to)) > 0 {
		return partial
	}
	return state
}

// missing returns the files that make a copy [partial]. There are none after a step, which may have converted them.
func (c *Change) missing(from, to string) []string {
	if c.AfterStep {
		return nil
	}
	return c.Host.Copies[Copy{from, c.preview(to)}].Missing()
}

// flaw ends a sentence about a place that should have the files of a folder.
func (c *Change) flaw(from, to string, state CopyState) string {
	switch state {
	case empty:
		return ", which has none"
	case outdated:
		return ", which has an outdated copy"
	case nested:
		return ", which has them one level too deep"
	case unmounted:
		return ", which isn't mounted yet"
	case partial:
		missing := c.missing(from, to)
		if missing[0] == "" {
			return ", which is shorter"
		}
		return ", which has an incomplete copy that lacks all or part of " + lists.Some(lists.Map(missing, strconv.Quote), 4, 3)
	}
	return ", and the host has not shown that they are there"
}

// sampled is the note for a copy that looks complete, although the host has listed only some of its files.
func (c *Change) sampled(from, to string) []finding {
	facts := c.Host.Copies[Copy{from, c.preview(to)}]
	if !facts.IsSample {
		return nil
	}
	return noteAbout(from, fmt.Sprintf("compared only a part of %s with its copy, which looks complete by those %d files", from, len(facts.Original)))
}
