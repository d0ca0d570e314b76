package deploy

import (
	"context"
	"path"
	"regexp"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// CompareSystems describes the step from one system to another, as a plan does, for a host that doesn't run the first one now.
func CompareSystems(ctx context.Context, p *report.Planned, before, after files.System) error {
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
	running, err := startedAtBoot(ctx, before)
	if err == nil {
		p.Predicted = new(comparison.Predict(running))
	}
	return err
}

// changedBootParts names the parts of a system that differ and that only a reboot brings.
func changedBootParts(ctx context.Context, before, after files.System) ([]string, error) {
	parts := []string{"kernel", "initrd", "kernel-modules", "kernel-params"}
	var found [2][]files.Content
	for i, s := range []files.System{before, after} {
		var paths []string
		for _, part := range parts {
			paths = append(paths, s.Toplevel+"/"+part)
		}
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

// pulledInAtBoot matches the link by which a target of every boot starts a unit.
var pulledInAtBoot = regexp.MustCompile(`/((?:sysinit|basic|local-fs|sockets|timers|paths|network|network-online|multi-user|graphical)\.target)\.(?:wants|requires)/[^/]+$`)

// startedAtBoot stands in for a host: it runs the units that the system starts when it boots.
func startedAtBoot(ctx context.Context, s files.System) (units.Host, error) {
	// Every boot reaches this target, even if the system has no unit for it to start yet.
	h := units.Host{States: map[string]string{"multi-user.target": "active"}}
	folder, err := s.Store.Read(ctx, []string{s.Toplevel + "/etc/systemd/system"}, 0)
	if err != nil || folder[0].Real == "" {
		return h, err
	}
	listings, err := s.Store.List(ctx, []files.Folder{{Path: folder[0].Real}})
	if err != nil {
		return h, err
	}
	for _, entry := range listings[0] {
		if found := pulledInAtBoot.FindStringSubmatch(entry.Path); found != nil {
			h.States[found[1]], h.States[path.Base(entry.Path)] = "active", "active"
		}
	}
	return h, nil
}
