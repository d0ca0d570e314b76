package guests

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// Record is what a host remembers about the containers and guests that a deploy has lost.
type Record struct {
	// System is the base system of that deploy, and Default the one that a reboot would have started.
	System  string `json:"system"`
	Default string `json:"default,omitempty"`
	// Previous is the base system to which an automatic rollback has taken the host, or may have.
	Previous string  `json:"previous,omitempty"`
	Lost     []Guest `json:"lost"`
}

// ParseRecord returns nil for a line that a crash has torn.
func ParseRecord(line string) *Record {
	var r Record
	if json.Unmarshal([]byte(line), &r) != nil {
		return nil
	}
	return &r
}

// Line is the text of the host's file; empty for nil.
func (r *Record) Line() string {
	if r == nil {
		return ""
	}
	line, _ := json.Marshal(r) // it has only strings and numbers
	return string(line)
}

// StillDown returns the lost ones that are neither back nor removed. Without an inventory, that is all of them.
func (inv *Inventory) StillDown(lost []Guest) []Guest {
	down := slices.Clone(lost)
	if inv == nil || len(lost) == 0 {
		return down
	}
	for _, e := range engines {
		now := inv.roster(e)
		down = slices.DeleteFunc(down, func(g Guest) bool { return e.scope.MatchString(g.Scope) && !inv.isDown(e, g, now) })
	}
	return down
}

// neverStarted is Docker's time for that.
const neverStarted = "0001-01-01T00:00:00Z"

func (inv *Inventory) isDown(e engine, g Guest, now roster) bool {
	c, isKept := now.find(g)
	switch {
	case now.isBack(g):
		return false
	case now.runs(g):
		return true
	case e == libvirt:
		return inv.mayDefine(g.Name)
	case !isKept:
		return !inv.wouldList(g, now) || inv.lacksItsService(g)
	}
	wasBack := c.StartedAt != g.StartedAt && c.StartedAt != neverStarted
	hasEndedWell := c.exitCode == 0 || c.wasStoppedByClient
	return !(wasBack && hasEndedWell)
}

var notAlphanumeric = regexp.MustCompile(`[^A-Za-z0-9]`)

// mayDefine reports whether libvirt may still have a guest. For the scope, it drops most punctuation from a name, and cuts a long one.
func (inv *Inventory) mayDefine(name string) bool {
	const longName = 50 // a scope has at most 64 characters, with the kind and number of the guest
	isNamed := func(file string) bool {
		defined, isDefinition := strings.CutSuffix(file, ".xml")
		whole, part := notAlphanumeric.ReplaceAllString(defined, ""), notAlphanumeric.ReplaceAllString(name, "")
		return isDefinition && (whole == part || len(name) >= longName && strings.HasPrefix(whole, part))
	}
	return len(inv.libvirtFiles) == 0 || slices.ContainsFunc(inv.libvirtFiles, isNamed)
}
