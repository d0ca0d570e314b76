package host

import (
	"cmp"
	"errors"
	"strings"
)

// Specialisation is a variant of a system, and part of its closure.
type Specialisation struct {
	Name string
	// System is its own toplevel, and Base that of the system which has it.
	System, Base string
}

// AsSpecialisation says whose specialisation a system is; the zero value if nobody's. If several systems have it,
// the profile's wins. A system that is itself the profile's is a base, whoever else has it.
func (h Host) AsSpecialisation(system string) Specialisation {
	for _, s := range h.Specialisations {
		if s.System == system && system != h.Profile {
			return s
		}
	}
	return Specialisation{}
}

// BaseOf is the base of a specialisation. Any other system is its own base.
func (h Host) BaseOf(system string) string { return cmp.Or(h.AsSpecialisation(system).Base, system) }

// SpecialisationsOfWanted has the toplevels of the wanted system's specialisations by name. It is nil if the host
// lacks that system and so can't tell.
func (h Host) SpecialisationsOfWanted(wanted string) map[string]string {
	if !h.Valid {
		return nil
	}
	all := map[string]string{}
	for _, s := range h.Specialisations {
		if s.Base == wanted {
			all[s.Name] = s.System
		}
	}
	return all
}

// nameRunning completes a host that runs a specialisation.
func (h *Host) nameRunning() {
	s := h.AsSpecialisation(h.Running)
	h.Specialisation, h.Base = s.Name, s.Base
	if s.Name != "" && s.Base == h.Booted { // another reboot would start the same kernel
		h.RebootPending = []string{}
	}
}

// parseSpecialisation reads "BASE SYSTEM NAME".
func parseSpecialisation(h *Host, value string) error {
	part := strings.SplitN(value, " ", 3)
	if len(part) != 3 || !plain.MatchString(part[0]) || !plain.MatchString(part[1]) || part[2] == "" {
		return errors.New("is not a specialisation")
	}
	h.Specialisations = append(h.Specialisations, Specialisation{Base: part[0], System: part[1], Name: part[2]})
	return nil
}
