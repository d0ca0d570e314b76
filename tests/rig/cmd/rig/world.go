package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// upForDeploys makes a rig whose targets run a first system, and whose deployer has the program and a flake.
func upForDeploys(ctx context.Context, config rig.Config, names []string, flake string) (*rig.Rig, error) {
	fmt.Fprintln(config.Log, "rig: building deploy-ssh")
	program, err := rigworld.BuildProgram(ctx, false)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		config.Targets = append(config.Targets, rigworld.Target(name, 22))
	}
	r, err := rig.Up(ctx, config)
	if err != nil {
		return nil, err
	}
	fmt.Fprintln(config.Log, "rig: giving the hosts a first system")
	first := ""
	if err = rigworld.Prepare(ctx, r, program, flake); err == nil {
		first, err = rigworld.BuildToplevel(ctx, r, "path:"+rigworld.Flake+"/toplevels#nodes.one")
	}
	if err == nil {
		err = rigworld.Install(ctx, r, first, r.Targets...)
	}
	if err != nil {
		return nil, errors.Join(err, r.Down(context.WithoutCancel(ctx)))
	}
	return r, nil
}

// flakeOf is a flake with a node for each host.
func flakeOf(names []string) string {
	return `{
  outputs = { self }: {
    # toplevels/README.md says what else a system can have, and how it can go wrong.
    nodes = map (name: {
      inherit name;
      toplevel = (import ./toplevels { }).mkToplevel { inherit name; web.page = "Hello from ${name}.\n"; };
    }) [ "` + strings.Join(names, `" "`) + `" ];
  };
}
`
}
