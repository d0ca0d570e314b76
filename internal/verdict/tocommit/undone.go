package tocommit

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Deploy is a deploy that a rollback undoes.
type Deploy struct {
	// Commit is empty without a clean one. By is empty if the records don't say.
	Commit string
	By     host.Deployer
	Time   time.Time
	// ByOtherTool says that only the host's state shows it, so that nothing else is known.
	ByOtherTool bool
}

// layer is a system in the stack of those that a host still builds on.
type layer struct {
	system string
	// place orders the layers by when they first came. The system that the history begins with has 0, and no deploy.
	place  int
	deploy Deploy
}

// stack follows a host's history. A deploy adds a layer, and a return to an earlier system removes those above it.
type stack struct {
	// layers are those that the host still has, and all are those that it has ever had.
	layers, all []layer
}

func (s *stack) push(system string, d Deploy) {
	if len(s.layers) > 0 && s.layers[len(s.layers)-1].system == system {
		return
	}
	l := layer{system: system, place: len(s.all), deploy: d}
	s.layers, s.all = append(s.layers, l), append(s.all, l)
}

// returnTo reports whether the host has had the system before.
func (s *stack) returnTo(system string) bool {
	for _, earlier := range slices.Backward(s.all) {
		if earlier.system == system {
			s.layers = slices.DeleteFunc(s.layers, func(l layer) bool { return l.place >= earlier.place })
			s.layers = append(s.layers, earlier)
			return true
		}
	}
	return false
}

// notice accounts for a default that has changed without a record.
func (s *stack) notice(system string) {
	if system != "" && !s.returnTo(system) {
		s.push(system, Deploy{ByOtherTool: true})
	}
}

// undoneBy returns the deploys since a system that the host still has, the newest first.
func (r Records) undoneBy(system string) (undone []Deploy) {
	events := r.events()
	if len(events) == 0 {
		return nil
	}
	var s stack
	s.push(events[0].first.Before.Profile, Deploy{})
	for i, e := range events {
		s.notice(e.first.Before.Profile)
		stillRuns := i == len(events)-1 && e.first.System == r.Now.Running
		switch {
		case e.isRollback():
			if !s.returnTo(e.leaves) { // it has gone back to before the history
				s.layers, s.all = nil, append(s.all, layer{system: e.leaves})
			}
		case e.leaves == e.first.System || stillRuns:
			s.push(e.first.System, Deploy{Commit: e.commit(), By: e.by(), Time: e.began()})
		}
	}
	if last := events[len(events)-1]; r.Now.Profile != last.leaves {
		s.notice(r.Now.Profile)
	}
	since := 0
	for _, l := range s.all {
		if l.system == system {
			since = l.place
		}
	}
	for _, l := range slices.Backward(s.layers) {
		if l.place > since {
			undone = append(undone, l.deploy)
		}
	}
	return undone
}
