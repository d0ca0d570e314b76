package ssh

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// The pause between two tries doubles after each one that an sshd has answered, because hosts count failed logins.
const (
	shortestPause = 2 * time.Second
	longestPause  = 30 * time.Second
)

// firstLoginWait is the time that a node's host gets to start. All connections of a run to that node share it.
type firstLoginWait struct {
	mu       sync.Mutex
	deadline time.Time // zero before the first try, and without a wait
	over     bool
}

// begin starts the time unless it has started before, and returns its end. That is in the past once the wait is over.
func (w *firstLoginWait) begin(limit time.Duration) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.over {
		return time.Time{}
	}
	if w.deadline.IsZero() && limit > 0 {
		w.deadline = time.Now().Add(limit)
	}
	return w.deadline
}

// end keeps later connections from waiting. A host that goes away after it has answered is not a new one.
func (w *firstLoginWait) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.over = true
}

// StartDeadline is when the time that the host gets to start is over; zero if the run gives it none.
func (id *Identity) StartDeadline() time.Time {
	id.wait.mu.Lock()
	defer id.wait.mu.Unlock()
	return id.wait.deadline
}

// openPatiently is [Connection.open], which it repeats for up to [Client.WaitForHost] while the host seems to be starting.
// Every try checks the host key as usual.
func (c *Connection) openPatiently(ctx context.Context) error {
	id, limit := c.identity, c.client.WaitForHost
	began, deadline := time.Now(), id.wait.begin(limit)
	waiting := patientLogin{mayBeNew: !id.hasSavedKey(), namesKey: id.Settings.Key != ""}
	pause, said := shortestPause, ""
	for tries := 1; ; tries++ {
		err := c.open(ctx, false)
		failed, _ := errors.AsType[*remote.Error](err)
		switch {
		case err == nil && tries > 1:
			c.Notes = append(c.Notes, fmt.Sprintf("waited %v for the host to accept a login", time.Since(began).Round(time.Second)))
			id.wait.end()
			return nil
		case ctx.Err() != nil:
			return err
		case failed == nil || !waiting.mayPass(failed):
			id.wait.end()
			return err
		case !time.Now().Before(deadline):
			if deadline.IsZero() {
				return err
			}
			late := *failed
			late.Words = strings.TrimSpace(fmt.Sprintf("%s\ngave up after waiting %v for the host", failed.Words, limit))
			return &late
		}
		if text := waitingText(failed, limit); text != said && id.Settings.Waiting != nil {
			id.Settings.Waiting(text)
			said = text
		}
		if !wait.For(ctx, min(pause, time.Until(deadline))) {
			return err
		}
		if failed.Awake || failed.Kind == remote.LoginRefused {
			pause = min(2*pause, longestPause)
		}
	}
}

// hasSavedKey reports whether a key of this very host was known when the run began.
func (id *Identity) hasSavedKey() bool {
	return !id.Pinned && slices.ContainsFunc(id.addresses(), func(at *Identity) bool {
		known := at.checked[0].known()
		return known != nil && known.Marker == ""
	})
}

// patientLogin decides which failed logins are worth another try.
type patientLogin struct {
	// mayBeNew is false for a host that we have met before and that has answered every try. Trying a rejected key again and
	// again would only get this machine banned there.
	mayBeNew bool
	// namesKey says that the node has a key file of its own, so that no other key can get in.
	namesKey bool
}

// mayPass reports whether a failure can end by itself when the host has finished starting.
func (p *patientLogin) mayPass(failed *remote.Error) bool {
	switch failed.Known.Kind {
	case cause.NoAlgorithm, cause.KeyRevoked, cause.NoKey, cause.NoAgent, cause.NoSignature, cause.CertificateExpired, cause.LoginPrompts,
		cause.JumpRefuses, cause.JumpKeyLocked:
		return false
	case cause.LockedKey, cause.OpenKey:
		if p.namesKey {
			return false
		}
	}
	switch failed.Kind {
	case remote.Unreachable:
		p.mayBeNew = true
		return failed.Cause == nil || errors.Is(failed.Cause, errNoLogin) // other causes are on this machine
	case remote.LoginRefused:
		return p.mayBeNew // cloud-init or a guest agent may install the login key after sshd has started
	}
	return false
}

func waitingText(failed *remote.Error, limit time.Duration) string {
	if failed.Kind == remote.LoginRefused {
		return fmt.Sprintf("the host refuses the login; waiting up to %v in all for it to install the login key", limit)
	}
	return fmt.Sprintf("the host can't be reached yet; waiting up to %v for it", limit)
}
