package plan

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// weight says how much a package's new version matters. The lowest comes first.
type weight int

const (
	// vitalPackage and ownService are the weights that even a short list has room for.
	vitalPackage weight = iota
	ownService
	baseService
	otherPackage
)

var weights = map[string]weight{
	"linux": vitalPackage, "systemd": vitalPackage, "openssh": vitalPackage, "openssl": baseService, "glibc": baseService,
}

// versions adds the packages whose versions change, those of running services first.
func (p *page) versions(label string, changed []packages.Change) {
	running := affectedUnits(p.node)
	weightOf := map[string]weight{}
	for _, c := range changed {
		weightOf[c.Name] = weigh(c.Name, running)
	}
	for _, u := range p.node.Upgrades { // these know the program even if the unit has another name
		weightOf[u.Program] = min(weightOf[u.Program], ownService)
	}
	byWeight := func(a, b packages.Change) int { return int(weightOf[a.Name] - weightOf[b.Name]) }
	for _, c := range slices.SortedStableFunc(slices.Values(changed), byWeight) {
		p.entries = append(p.entries, entry{label: label, text: packageWords(c), kind: item, isKey: weightOf[c.Name] <= ownService})
	}
}

// affectedUnits are the running units that change. Without a prediction, it returns all units whose files change.
func affectedUnits(n report.Planned) (units []string) {
	if u := expectedUnits(n); u != nil {
		return slices.Concat(u.Stop, u.Restart, u.Reload, u.Kept)
	}
	if n.Files == nil {
		return nil
	}
	for _, c := range n.Files.Changed {
		units = append(units, c.Name)
	}
	return append(units, n.Files.Rehashed...)
}

func weigh(pkg string, running []string) weight {
	if w, known := weights[pkg]; known {
		return w
	}
	w := otherPackage
	for _, unit := range running {
		switch {
		case !isNamedAfter(unit, pkg):
		case files.IsOwnService(unit):
			return ownService
		default:
			w = baseService
		}
	}
	return w
}

// isNamedAfter recognises units such as nginx.service, chronyd.service, redis-shop.service and phpfpm-shop.service.
func isNamedAfter(unit, pkg string) bool {
	rest, hasPrefix := strings.CutPrefix(unit, pkg)
	rest = strings.TrimPrefix(strings.TrimPrefix(rest, "fpm"), "d")
	return hasPrefix && strings.IndexAny(rest, ".-@") == 0
}

// packageWords names each version of a package once. Those that both systems have matter only if nothing replaces the others.
func packageWords(c packages.Change) string {
	list := func(versions, others []string) string { return strings.Join(lists.Without(versions, others), ", ") }
	gone, came, kept := list(c.Before, c.After), list(c.After, c.Before), list(c.After, lists.Without(c.After, c.Before))
	switch {
	case gone != "" && came != "":
		return c.Name + " " + gone + " → " + came
	case kept == "":
		return c.Name + " " + gone + came
	case came != "":
		return c.Name + " " + came + " added (" + kept + " stays)"
	}
	return c.Name + " " + gone + " removed (" + kept + " stays)"
}
