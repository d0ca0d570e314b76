package host

import "slices"

// Stranded is what a host remembers about services that have failed since a downgrade; see package stranded.
type Stranded struct {
	// System is the base system that the host ran when a deploy last saw them fail.
	System string `json:"system"`
	// Services has the downgrade of each, by the name of its unit.
	Services map[string]string `json:"services"`
}

// followStranded updates [Host.Stranded] and [Host.Tried] with the next line of the history. Only an outcome ends the former, so
// that it outlasts a deploy whose deployer is killed.
func (h *Host) followStranded(c Change) {
	if c.Purpose == ForOutcome {
		h.Stranded = c.Stranded
		if h.Stranded != nil && !plain.MatchString(h.Stranded.System) {
			h.Stranded = nil
		}
	}
	try := func(system string) {
		if plain.MatchString(system) && !slices.Contains(h.Tried, system) {
			h.Tried = append(h.Tried, system)
		}
	}
	switch {
	case c.Step == ChangeSetsDefault && c.Purpose != ForFallback, c.Purpose == ForOutcome && c.Failed == nil:
		h.Tried = nil
	case c.Step == ChangeActivates && c.Purpose == ForRollback:
		try(c.Before.Running)
	case c.Step == ChangeActivates && c.Purpose == "", c.Step == ChangeTrial:
		try(c.System)
	}
}
