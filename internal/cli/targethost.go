package cli

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

// This file lets somebody who has no checkout look at a host and roll it back.

// hasOnlyTargetHost reports whether the command has a --target-host and no flake. A flake that exists always counts, even
// if it is broken, because its pins must not be dropped by accident.
func (f *mapFlags) hasOnlyTargetHost(p Process, a arguments) bool {
	namesMap := a.named || a.ref != nodemap.DefaultFlake || p.getenv(settings.KeyFlake) != ""
	if !f.given("target-host") || namesMap || !slices.Contains(advice.WithoutMap, f.set.Name()) {
		return false
	}
	return !pipeline.HasFlake(p.deployer()) && pipeline.NearestHive(p.deployer()) == ""
}

// useTargetHostAlone sets up a run without a map, if the command is one.
func (f *mapFlags) useTargetHostAlone(p Process) error {
	if !f.hasOnlyTargetHost(p, arguments{ref: f.ref, named: f.namesFlake}) {
		return nil
	}
	f.onlyNode = nodeNameOf(f.targetHost)
	if len(f.on) > 0 {
		f.onlyNode = f.on[0]
	}
	// NODE.PROFILE must not be taken for a name, which would roll back the system.
	mayBeProfile := len(f.on) > 0 && strings.Contains(f.onlyNode, ".")
	if len(f.on) > 1 || len(f.exclude) > 0 || mayBeProfile || !schema.Matches("name", f.onlyNode) {
		return usageError{errors.New("there is no flake here, so --target-host means one host's system; leave out the selection of nodes and profiles")}
	}
	f.ref = ""
	say(p.Stderr, "note: there is no flake here, so no steps or host key pins of a node map apply")
	return nil
}

// withoutMap adapts the suggested commands to a run without a map.
func (f *mapFlags) withoutMap(call advice.Call) advice.Call {
	if f.onlyNode != "" && call.Verb != "" {
		// The node is never an argument, because logs would take it for a unit.
		call.NoMap, call.Reaches, call.Bare, call.Implied = true, true, nil, nodeNameOf(f.targetHost)
	}
	return call
}

var notInName = regexp.MustCompile(`[^A-Za-z0-9_.-]+`)

// nodeNameOf makes the name of a node from the value of --target-host.
func nodeNameOf(target string) string {
	const longest = 63
	address := strings.TrimPrefix(target, "ssh://")
	address = address[strings.LastIndex(address, "@")+1:]
	name := strings.Trim(notInName.ReplaceAllString(address, "-"), "_.-")
	return cmp.Or(name[:min(len(name), longest)], "host")
}
