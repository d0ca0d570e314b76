package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

const (
	firstBootPause = 2 * time.Second
	// firstBootTries is how often a host that has named no job may fail to answer. A switch restarts systemd for a moment,
	// but some login users can never ask it.
	firstBootTries = 3
)

// AwaitFirstBoot continues the wait for a new machine while cloud-init or the like still configures it, and returns a note
// about that. It comes before the probe, because such a job can switch, rename or reboot the host. The probe reports any failure.
func (s *Session) AwaitFirstBoot(ctx context.Context) (note string) {
	if s.Identity == nil || s.Identity.StartDeadline().IsZero() {
		return ""
	}
	return awaitJobs(ctx, s.Identity.StartDeadline(), s.firstBootJobs, s.Identity.Settings.Waiting)
}

func (s *Session) firstBootJobs(ctx context.Context) (units string, err error) {
	var out strings.Builder
	err = s.Retry(ctx, func() error {
		out.Reset()
		return s.Run(ctx, remote.Script{Doing: "listing systemd's jobs", Text: probe.FirstBootJobs, AsLogin: true, Output: &out})
	})
	return strings.Join(slices.Sorted(strings.FieldsSeq(out.String())), ", "), err
}

// awaitJobs calls list until it names no unit. say, which may be nil, gets the progress.
func awaitJobs(ctx context.Context, deadline time.Time, list func(context.Context) (string, error), say func(string)) (note string) {
	began := time.Now()
	pending := ""
	for tries := 1; ; tries++ {
		units, err := list(ctx)
		left := time.Until(deadline)
		isSystemdSilent := errors.As(err, new(*remote.ExitError))
		switch {
		case err == nil && units == "" && pending == "":
			return ""
		case err == nil && units == "":
			return fmt.Sprintf("waited %v for %s to configure the host", time.Since(began).Round(time.Second), pending)
		case err == nil:
			if units != pending && left > 0 && say != nil {
				say(fmt.Sprintf("waiting up to %v for %s to configure the host", left.Round(time.Second), units))
			}
			pending = units
		case pending == "" && (!isSystemdSilent || tries >= firstBootTries || left <= 0):
			return "could not check whether cloud-init or amazon-init is still configuring the host"
		}
		// The job may be rebooting the host, but no wait helps with a refused key or login.
		mayAnswer := err == nil || isSystemdSilent || remote.IsLost(err) || errors.As(err, new(*remote.LimitError))
		if left <= 0 || !mayAnswer {
			return "warning: gave up waiting for " + pending + ", which may still switch the host to another system"
		}
		if !wait.For(ctx, min(firstBootPause, left)) {
			return ""
		}
	}
}
