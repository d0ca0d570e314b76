package journal

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/gjson"
)

// This file leaves the lines that may have an old secret out of a journal. Only journalctl can print all of its formats, and it has
// no way to exclude an entry. So we first list the entries that it would print, without their texts. We then ask for each
// period between two cutoffs by those values of fields that no withheld entry of that period has.

var (
	// unitFields are those by which `journalctl --unit` finds a unit's entries.
	unitFields = []string{"_SYSTEMD_UNIT", "UNIT", "COREDUMP_UNIT", "OBJECT_SYSTEMD_UNIT"}
	// selectingFields can select an entry. Those that come first usually select more at once.
	selectingFields = []string{"_SYSTEMD_UNIT", "UNIT", "_PID", "_TRANSPORT", "_SOURCE_REALTIME_TIMESTAMP"}
)

// ListingOptions are added to the user's options for the lines that [Withholding.Add] takes.
var ListingOptions = []string{"--output=json", "--output-fields=" + strings.Join(slices.Concat(unitFields, selectingFields), ",")}

// mostMatches keeps the arguments for one period within the limits of a command line.
const mostMatches = 1000

// Withholding sorts the entries of a journal into those to show and those to leave out.
type Withholding struct {
	rotations *Rotations
	// periods has one before each cutoff, and one after the last.
	cutoffs []time.Time
	periods []period
	byUnit  map[string]time.Time
	// units are those whose lines are left out, and count is the number of those lines.
	units map[string]bool
	count int
}

type period struct {
	first, last time.Time
	// shown counts the entries to show by their matches, which are joined by line breaks.
	shown map[string]int
	// barred are the matches of the withheld entries.
	barred map[string]bool
}

// NewWithholding begins with no entries.
func NewWithholding(r *Rotations) *Withholding {
	w := &Withholding{rotations: r, cutoffs: r.cutoffs(), byUnit: map[string]time.Time{}, units: map[string]bool{}}
	for range len(w.cutoffs) + 1 {
		w.periods = append(w.periods, period{shown: map[string]int{}, barred: map[string]bool{}})
	}
	return w
}

// Add takes a line that journalctl has printed with [ListingOptions].
func (w *Withholding) Add(line []byte) {
	fields := gjson.ParseBytes(line).Map()
	stamp, isEntry := fields["__REALTIME_TIMESTAMP"]
	if !isEntry {
		return
	}
	at := time.UnixMicro(stamp.Int())
	i, isAtCutoff := slices.BinarySearchFunc(w.cutoffs, at, time.Time.Compare)
	if isAtCutoff {
		i++
	}
	p := &w.periods[i]
	if p.first.IsZero() || at.Before(p.first) {
		p.first = at
	}
	p.last = later(p.last, at)
	unit, matches := w.withheldFor(fields, at), matchesOf(fields)
	if unit != "" {
		w.units[unit] = true
		w.count++
		for _, match := range matches {
			p.barred[match] = true
		}
		return
	}
	// Only systemd itself writes about several units, so only its entries may need their times. Others would fill the memory.
	if own := fields["_SYSTEMD_UNIT"].Str; own != "" && fields["_PID"].Str != "1" {
		matches = slices.DeleteFunc(matches, func(match string) bool { return strings.HasPrefix(match, "_SOURCE_") })
	}
	p.shown[strings.Join(matches, "\n")]++
}

// withheldFor returns the unit because of which an entry is left out; empty if it is shown.
func (w *Withholding) withheldFor(fields map[string]gjson.Result, at time.Time) string {
	for _, field := range unitFields {
		for _, value := range fields[field].Array() {
			cutoff, isKnown := w.byUnit[value.Str]
			if !isKnown {
				cutoff = w.rotations.cutoff(value.Str)
				w.byUnit[value.Str] = cutoff
			}
			if value.Str != "" && at.Before(cutoff) {
				return value.Str
			}
		}
	}
	return ""
}

func matchesOf(fields map[string]gjson.Result) (matches []string) {
	for _, field := range selectingFields {
		for _, value := range fields[field].Array() {
			if value.Str != "" && !strings.ContainsAny(value.Str, "\n\x00") {
				matches = append(matches, field+"="+value.Str)
			}
		}
	}
	return matches
}

// Excerpt is a journal without the withheld lines.
type Excerpt struct {
	// Earlier has the arguments to add for each period up to the last withheld line.
	Earlier [][]string
	// Rest are those to add for all that follows, and HasRest says whether the journal has anything there yet.
	Rest    []string
	HasRest bool
	// LeftOut is the number of entries that it lacks because of these units. With 0, it is the whole journal.
	LeftOut int
	Units   []string
}

// Excerpt returns how to print the other entries.
func (w *Withholding) Excerpt() Excerpt {
	e := Excerpt{LeftOut: w.count, Units: slices.Sorted(maps.Keys(w.units))}
	if w.count == 0 {
		return e
	}
	last := 0
	for i, p := range w.periods {
		if len(p.barred) > 0 {
			last = i
		}
	}
	for _, p := range w.periods[:last+1] {
		matches, unselectable := p.selection()
		e.LeftOut += unselectable
		if len(matches) > 0 {
			e.Earlier = append(e.Earlier, append([]string{"--lines=all", Since(p.first), until(p.last)}, matches...))
		}
	}
	e.Rest = []string{"--lines=all", Since(w.cutoffs[last])}
	e.HasRest = slices.ContainsFunc(w.periods[last+1:], func(p period) bool { return len(p.shown) > 0 })
	return e
}

// selection returns journalctl's matches for the entries to show, and how many of those no match tells from a withheld one.
func (p period) selection() (arguments []string, unselectable int) {
	chosen := map[string]bool{}
	for _, joined := range slices.Sorted(maps.Keys(p.shown)) {
		matches := strings.Split(joined, "\n")
		i := slices.IndexFunc(matches, func(match string) bool {
			return chosen[match] || match != "" && !p.barred[match] && len(chosen) < mostMatches
		})
		if i < 0 {
			unselectable += p.shown[joined]
			continue
		}
		chosen[matches[i]] = true
	}
	for _, match := range slices.Sorted(maps.Keys(chosen)) {
		if arguments != nil {
			arguments = append(arguments, "+")
		}
		arguments = append(arguments, match)
	}
	return arguments, unselectable
}
