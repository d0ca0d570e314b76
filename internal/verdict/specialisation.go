package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
)

// Wish is what decides which variant of a system a host should run.
type Wish struct {
	// Base is the wanted system. Offered has the toplevels of its specialisations by name; nil until it is built.
	Base    string
	Offered map[string]string
	// Asked is the name that the operator gave, "" for the base; nil leaves the host in what it runs.
	Asked *string
	// Rollback says that Base is an earlier generation, which may be older than the specialisation.
	Rollback bool
}

// Variant is a system, or one of its specialisations.
type Variant struct {
	// Name is empty for the base.
	Name string
	// System is the toplevel. While that is unknown it is the link to it, which equals no running system.
	System string
	// Note says what the operator may not expect, if anything.
	Note string
	// Missing is why there is no such variant; nil if there is.
	Missing error
}

// Choose decides what a host should run. No host keeps a specialisation unasked, or leaves one, without a note.
func Choose(w Wish, h host.Host) Variant {
	name := h.Specialisation
	switch {
	case w.Asked != nil:
		name = *w.Asked
	case Unproven(h) && h.Unproven.Before != "": // an activation that failed has chosen nothing
		name = h.AsSpecialisation(h.Unproven.Before).Name
	}
	v := Variant{Name: name, System: w.Offered[name]}
	missing := name != "" && v.System == "" && w.Offered != nil
	switch {
	case name == "", missing && w.Asked == nil && w.Rollback:
		v = Variant{System: w.Base}
	case v.System == "":
		v.System = w.Base + "/specialisation/" + name
	}
	switch {
	case missing && w.Asked != nil:
		v.Missing = fmt.Errorf("the system has no specialisation %q%s", name, offer(name, w.Offered))
	case missing && w.Rollback:
		v.Note = fmt.Sprintf("that generation has no specialisation %q, so the host gets its base system", name)
	case missing:
		v.Missing = fmt.Errorf("the host's specialisation %q is not in the new system%s\nchoose with --specialisation NAME or --no-specialisation", name, offer(name, w.Offered))
	case h.Specialisation != "" && h.Specialisation != name && h.Running != v.System:
		v.Note = fmt.Sprintf("the host ran the specialisation %q, which is no longer wanted", h.Specialisation)
	case w.Asked == nil && name != "":
		v.Note = fmt.Sprintf("the host keeps its specialisation %q; --no-specialisation returns to the base", name)
	}
	return v
}

// offer ends a sentence about a name that the system lacks.
func offer(name string, offered map[string]string) string {
	names := slices.Sorted(maps.Keys(offered))
	if len(names) == 0 {
		return " (it has none)"
	}
	return " (it has " + strings.Join(names, ", ") + ")" + nearest.Hint(name, names)
}
