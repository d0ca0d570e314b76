package deploy

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
)

// KeepsOldSecrets reports whether the host has old values that wait for the end of the watch.
func (w *Worker) KeepsOldSecrets() bool {
	return w.secrets.files != nil && w.secrets.files.Watched != ""
}

// DropOldSecrets removes them, because they may have been revoked.
func (w *Worker) DropOldSecrets(ctx context.Context) error { return w.endWatchOfSecrets(ctx, false) }

// endWatchOfSecrets tries once, also after an interrupt. If the watch has failed, the old values stay for a rollback.
func (w *Worker) endWatchOfSecrets(ctx context.Context, failed bool) error {
	if !w.KeepsOldSecrets() {
		return nil
	}
	set := w.secrets.files
	defer func() { set.Watched = "" }()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), historyLimit)
	defer cancel()
	if !w.Session.Alive() {
		if _, err := w.Session.Resume(ctx, session.Reading(probe.WithoutSystem)); err != nil {
			return err
		}
	}
	err := w.Session.Retry(ctx, func() error { return set.EndWatch(ctx, w.Session.Remote, failed) })
	if err == nil && failed && len(w.Record.Plan().Secrets.Rotated) > 0 {
		return w.secrets.recordRotation(ctx, nil)
	}
	return err
}

// recordRotation adds a [host.ForSecrets] line to the host's history.
func (s *secrets) recordRotation(ctx context.Context, names []string) error {
	line := s.Record.Plan().Secrets.HistoryEntry(s.ID, names).JSON()
	return s.Session.Retry(ctx, func() error { return activate.RecordKept(ctx, s.Session.Remote, line) })
}
