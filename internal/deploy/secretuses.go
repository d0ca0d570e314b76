package deploy

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/secretuse"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/storefiles"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file finds out from the systems which services use a secret.

// secretUsesOfTarget returns those of the system that a rollback's probe has examined. The search for dangers needs the same
// systems, so this waits for them as long as that would.
func (w *Worker) secretUsesOfTarget(ctx context.Context, h host.Host) []host.SecretUse {
	node := w.job.Node
	files := lists.Map(slices.Sorted(maps.Keys(node.Secrets)), node.SecretFile)
	if !secretuse.MayMatter(h, files) || !h.Valid {
		return nil
	}
	limit := dangerLimit
	if w.job.SkipsDangers() || !w.job.Settings.RefusesDangers() {
		limit = rollbackDangerLimit
	}
	var systems map[string]secretuse.System
	err := w.within(ctx, time.Now(), limit, func(ctx context.Context) (err error) {
		systems, err = w.readForSecrets(ctx, h.Chosen, h.Running)
		return err
	})
	if err != nil {
		w.Note("could not check which secrets the services of the rollback's target need", err)
		return nil
	}
	return secretuse.ForRollback(systems[h.Chosen], systems[h.Running], h, files)
}

// usersOfSecrets returns the services of the running system that name one of these paths. They only get another start, so a system
// that can't be read doesn't keep the other units from their restarts.
func (w *Worker) usersOfSecrets(ctx context.Context, files []string) ([]string, error) {
	limited, cancel := context.WithTimeout(ctx, dangerLimit)
	defer cancel()
	running := w.Record.Last().Running
	systems, err := w.readForSecrets(limited, running)
	if remote.IsLost(err) || ctx.Err() != nil {
		return nil, err
	}
	w.Note("could not look for failed services that have lacked the new secrets", err)
	return systems[running].UsersOf(files), nil
}

// readForSecrets returns systems by their toplevels, with the scripts of all their services.
func (w *Worker) readForSecrets(ctx context.Context, toplevels ...string) (map[string]secretuse.System, error) {
	toplevels = lists.Without(lists.Union(toplevels), []string{""})
	models, err := w.readSystems(ctx, thoroughly(true), toplevels...)
	if err != nil {
		return nil, err
	}
	systems := map[string]secretuse.System{}
	for _, toplevel := range toplevels {
		model := models[toplevel]
		store := model.Store
		if _, isHere := store.(storefiles.Here); !isHere { // a build host may be gone by now
			store = w.hostStore(toplevel, thoroughly(true))
		}
		scripts, err := w.reader.Texts(ctx, store, secretuse.ScriptsOf(model.Units))
		if err != nil {
			return nil, err
		}
		systems[toplevel] = secretuse.System{Units: model.Units, Scripts: scripts}
	}
	return systems, nil
}
