package deploy

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/effects"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/storefiles"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// This file decides from which store a system is read, and reads each one once for the dangers, the upgrades and the forecast.

// reading says how systems are read.
type reading struct {
	limit time.Duration
	// asksHost allows round trips, and reconnects a new connection too.
	asksHost, reconnects bool
	// copied says that the host has the new system. Otherwise it also lacks unsent, which is the path of a new profile.
	copied bool
	unsent string
	// digests asks for those of large files.
	digests bool
}

func thoroughly(copied bool) reading {
	return reading{limit: dangerLimit, asksHost: true, reconnects: true, copied: copied}
}

// readSystems returns all systems that the worker knows, with these among them. It keeps them, so that it can still compare them
// after losing its host.
func (w *Worker) readSystems(ctx context.Context, how reading, toplevels ...string) (map[string]*system.System, error) {
	if w.reader == nil {
		user, _ := w.Session.Login()
		wanted := danger.Wanted(user)
		wanted.Files = append(wanted.Files, effects.SysctlFolder, effects.ModprobeFile, effects.SysusersFile)
		w.reader = system.NewReader(wanted)
	}
	unread := slices.DeleteFunc(slices.Clone(toplevels), func(toplevel string) bool { return w.reader.Systems[toplevel] != nil })
	sources, err := w.sourcesOf(ctx, how, unread...)
	for _, s := range sources {
		if err := w.reader.Read(ctx, s.store, s.toplevels...); err != nil {
			return nil, err
		}
	}
	return w.reader.Systems, err
}

// source is a store with the systems to read there.
type source struct {
	store     system.Store
	toplevels []string
}

// sourcesOf gives each system the nearest store that has it: the deployer's, the build host's or the host's, in that order.
func (w *Worker) sourcesOf(ctx context.Context, how reading, toplevels ...string) ([]source, error) {
	// A folder in the store isn't enough: a virtual machine in a NixOS test sees the whole store of the machine that runs it, but
	// its Nix knows only a part of that.
	present := slices.DeleteFunc(slices.Clone(toplevels), func(toplevel string) bool { return !inStore(toplevel) })
	invalid, err := closure.Invalid(ctx, w.tools.Copier.Runner, present)
	if err != nil || len(toplevels) == 0 {
		return nil, err
	}
	plan, dir := w.Record.Plan(), path.Dir(toplevels[0])
	here := source{store: storefiles.Here{Dir: dir, NoDigests: !how.digests, Nix: w.tools.Copier.Runner}}
	builder, target := source{}, source{store: w.hostStore(toplevels[0], how)}
	for _, toplevel := range toplevels {
		isUnsent := !how.copied && slices.Contains([]string{plan.ToRun(), plan.ToBoot(), how.unsent}, toplevel)
		switch b := w.supply.buildHost(); {
		case slices.Contains(present, toplevel) && !slices.Contains(invalid, toplevel):
			here.toplevels = append(here.toplevels, toplevel)
		case !how.asksHost:
			return nil, errors.New("only the host has " + toplevel)
		case b != nil && isUnsent:
			builder = source{storefiles.There{Host: b.Reader(), Dir: dir, NoDigests: !how.digests}, append(builder.toplevels, toplevel)}
		default:
			target.toplevels = append(target.toplevels, toplevel)
		}
	}
	return slices.DeleteFunc([]source{here, builder, target}, func(s source) bool { return s.toplevels == nil }), nil
}

// hostStore returns the host's store, in which a path is.
func (w *Worker) hostStore(storePath string, how reading) storefiles.There {
	store := storefiles.There{Host: w.Session, Dir: path.Dir(storePath), NoDigests: !how.digests}
	if !how.reconnects {
		store.Host = beside{w.Session}
	}
	return store
}

// beside runs scripts without replacing the connection.
type beside struct{ storefiles.Runner }

func (b beside) Run(ctx context.Context, s remote.Script) error {
	s.Beside = true
	return b.Runner.Run(ctx, s)
}
