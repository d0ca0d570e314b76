package deploy

import (
	"context"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// CompareSystems describes the step from one system to another, as a plan does, for a host that doesn't run the first one now.
// The store has both.
func CompareSystems(ctx context.Context, p *report.Planned, store system.Store, before, after files.System, modules danger.Modules) error {
	r := system.NewReader(system.Wanted{})
	if err := r.Read(ctx, store, before.Toplevel, after.Toplevel); err != nil {
		return err
	}
	before.Switch, after.Switch = r.Systems[before.Toplevel].ForSwitch(), r.Systems[after.Toplevel].ForSwitch()
	p.Dangers = danger.Foresee(r.Systems[before.Toplevel], r.Systems[after.Toplevel], modules)
	p.Now.Label, p.WantedLabel, p.Built = before.Label, after.Label, true
	p.Packages = new(packages.Diff(before.Closure, after.Closure))
	p.Size = &report.SizeChange{Before: before.Sizes.Sum(before.Closure), After: after.Sizes.Sum(after.Closure)}
	comparison, err := files.Compare(ctx, before, after, p.Packages.Changed)
	if err != nil {
		return err
	}
	p.Files = comparison.Changes
	if p.NeedsReboot, err = changedBootParts(ctx, before, after); err != nil || !comparison.HasUnits() {
		return err
	}
	p.Predicted = new(comparison.Predict(startedAtBoot(before.Switch.Units)))
	return nil
}

// changedBootParts names the parts of a system that differ and that only a reboot brings.
func changedBootParts(ctx context.Context, before, after files.System) ([]string, error) {
	parts := []string{"kernel", "initrd", "kernel-modules", "kernel-params"}
	var found [2][]files.Content
	for i, s := range []files.System{before, after} {
		paths := lists.Map(parts, func(part string) string { return s.Toplevel + "/" + part })
		var err error
		if found[i], err = s.Store.Read(ctx, paths, files.MostText); err != nil {
			return nil, err
		}
	}
	changed := []string{}
	for i, part := range parts {
		was, is := found[0][i], found[1][i]
		if was.Text != is.Text || (part != "kernel-params" && was.Real != is.Real) {
			changed = append(changed, part)
		}
	}
	return changed, nil
}

// startedAtBoot stands in for a host: it runs the units that the targets of every boot start.
func startedAtBoot(folder units.Folder) units.Host {
	// Every boot reaches this target, even if the system has no unit for it to start yet.
	h := units.Host{States: map[string]string{"multi-user.target": "active"}}
	for name := range strings.FieldsSeq("sysinit basic local-fs sockets timers paths network network-online multi-user graphical") {
		target := name + ".target"
		for unit := range strings.FieldsSeq(folder[target].Wants + folder[target].Requires) {
			h.States[target], h.States[unit] = "active", "active"
		}
	}
	return h
}
