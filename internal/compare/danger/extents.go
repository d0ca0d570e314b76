package danger

import (
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file compares how much two folders have. The one with the newer files may be a fresh start, and the other the real data.

// Extent is how much a folder has, by its regular files.
type Extent struct {
	Files, Bytes int64
	Newest       time.Time
	// IsPart says that the host could not count them all.
	IsPart bool
}

func (e Extent) String() string {
	count := fmt.Sprintf("%d files", e.Files)
	switch {
	case e.Files == 0 && !e.IsPart:
		return "no files"
	case e.Files == 1:
		count = "1 file"
	}
	if e.IsPart {
		count = "at least " + count
	}
	return fmt.Sprintf("%s, %s, last written %s UTC", count, bytesize.Text(e.Bytes), e.Newest.UTC().Format(time.DateTime))
}

// isInTheWay reports whether the new folder has files that a new copy would replace.
func (s CopyState) isInTheWay() bool { return s == outdated || s == nested || s == partial }

// flawedCopies are those that the host must measure. Only its first answer shows them, so a healthy deploy counts no files.
func (c *Change) flawedCopies() (all []Copy) {
	for _, pair := range c.copies() {
		facts, isCompared := c.Host.Copies[pair]
		isMove := slices.ContainsFunc(c.moves(), func(m system.Move) bool { return m.From == pair.From })
		isPartial := isMove && !c.AfterStep && len(facts.Missing()) > 0
		if isCompared && len(facts.Copied) > 0 && (facts.State(pair.From).isInTheWay() || isPartial) {
			all = append(all, pair)
		}
	}
	for _, m := range c.clusters() {
		if c.clusterState(m) == outdated {
			all = append(all, Copy{m.From, c.preview(m.To)})
		}
	}
	return lists.Distinct(all)
}

// bothSides has a line for each of two folders.
func (h Host) bothSides(from, place string) (text string) {
	for _, folder := range []string{from, place} {
		if extent, isKnown := h.Extents[folder]; isKnown {
			text += fmt.Sprintf("%s has %s.\n", folder, extent)
		} else {
			text += "The host could not count the files in " + folder + ".\n"
		}
	}
	return text
}

// mayHaveMuchMore reports whether replacing a folder by another may give up much data for little. The number of files counts too,
// because a new database often begins with one large, empty log.
func (h Host) mayHaveMuchMore(folder, other string) bool {
	has, isKnown := h.Extents[folder]
	gets := h.Extents[other]
	mayBeAnySize := !isKnown || (has.IsPart && !gets.IsPart)
	return mayBeAnySize || has.Bytes > gets.Bytes*3/2 || has.Files > gets.Files*2
}

// compareFirst is the advice if the new folder may have the real data.
func compareFirst(from, place string) string {
	return fmt.Sprintf("Compare the two first: %[2]s may have much more data, as when the service has once started afresh in %[1]s. "+
		"To go on with %[2]s as it is, accept this danger; %[1]s stays on the host. If you need both, stop the service and merge them in %[2]s.", from, place)
}
