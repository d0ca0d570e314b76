package deploy

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

var turnsOffLiveRestore = regexp.MustCompile(`(?m)^\+.*"live-restore": *false`)

// foreseeGuests names the containers and guests that the predicted restarts would stop.
func (w Planner) foreseeGuests(ctx context.Context, p *report.Planned) {
	services := guests.StoppingServices(slices.Concat(p.Predicted.Stop, p.Predicted.Restart, p.Predicted.Dependents))
	if len(services) == 0 {
		return
	}
	now, err := retry(ctx, w.Session, func() (*guests.Inventory, error) { return w.Session.ListGuests(ctx, nil) })
	if err != nil {
		p.Warnings = append(p.Warnings, message.Of(err))
		return
	}
	endsLiveRestore := slices.ContainsFunc(p.Files.Changed, func(c files.Change) bool { return turnsOffLiveRestore.MatchString(c.Unified) })
	if stopped := now.StoppedBy(services, endsLiveRestore); len(stopped) > 0 {
		p.Alerts = append(p.Alerts, "stopping "+strings.Join(services, " and ")+" also stops "+guests.List(stopped))
	}
}
