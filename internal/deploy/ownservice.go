package deploy

import (
	"context"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// inspectOwnService finds out whether the host's switch would end this run, by stopping the service that it belongs to.
func (w *Worker) inspectOwnService(ctx context.Context, limit time.Duration) record.OwnService {
	plan := w.Record.Plan()
	if !plan.OnDeployer() || !plan.Activates {
		return record.OwnService{}
	}
	own := record.OwnService{Name: local.Service()}
	if own.Name == "" {
		return own
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	foreseen := report.Planned{Now: &report.PlannedHost{}}
	if err := w.Planner().compareOnHost(ctx, &foreseen); err != nil {
		own.Failure = err.Error()
	}
	if p := foreseen.Predicted; p != nil {
		own.Stops = slices.Contains(slices.Concat(p.Stop, p.Restart, p.Dependents), own.Name) && !w.outlives(ctx, own.Name)
	}
	return own
}

// outlives reports whether systemd is known to leave this process alone when it stops the service, as with sshd's sessions.
func (w *Worker) outlives(ctx context.Context, service string) bool {
	var answer strings.Builder
	_, err := w.Session.Remote.Exec(ctx, remote.Command{
		Doing:  "asking how systemd stops " + service,
		Args:   []string{"systemctl", "show", "--property=KillMode,MainPID", "--", service},
		Stdout: &answer,
		Stderr: io.Discard,
	})
	has := func(property string) bool {
		return err == nil && slices.Contains(strings.Fields(answer.String()), property)
	}
	isMain := has("MainPID=" + strconv.Itoa(os.Getpid()))
	return has("KillMode=none") || (has("KillMode=process") && !isMain)
}
