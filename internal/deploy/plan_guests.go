package deploy

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

var turnsOffLiveRestore = regexp.MustCompile(`(?m)^\+.*"live-restore": *false`)

// foreseeGuests names the containers and guests that the predicted restarts would stop. Those of podman and libvirtd stop none.
func (w Planner) foreseeGuests(ctx context.Context, p *report.Planned) {
	engines := slices.DeleteFunc(slices.Concat(p.Predicted.Stop, p.Predicted.Restart, p.Predicted.Dependents), func(unit string) bool {
		return unit != "docker.service" && unit != "libvirt-guests.service"
	})
	if len(engines) == 0 {
		return
	}
	endsLiveRestore := slices.ContainsFunc(p.Files.Changed, func(c files.Change) bool { return turnsOffLiveRestore.MatchString(c.Unified) })
	h, err := w.Session.Reread(ctx, remote.Script{Doing: "listing the containers and guests", Text: probe.Guests(engines, endsLiveRestore)})
	if stopped := slices.Concat(h.LostGuests, h.RemovedGuests); len(stopped) > 0 {
		p.Alerts = append(p.Alerts, "stopping "+strings.Join(engines, " and ")+" also stops "+strings.Join(stopped, ", "))
	} else if err != nil {
		p.Warnings = append(p.Warnings, message.Of(err))
	}
}
