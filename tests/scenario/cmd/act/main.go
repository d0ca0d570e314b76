// Command act takes steps on a host, as a deploy does. It reads an [Order] from standard input and prints
// what the commands print.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/action"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/session/elevate"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// Order is what to do, and where.
type Order struct {
	// Settings may name another user than root, who then uses sudo.
	Settings ssh.Settings
	Node     nodemap.Node
	// Do and Undo are taken in this order. Close ends the node's steps.
	Do, Undo []nodemap.Step
	Close    bool
	// Earlier are the steps that the host has noted as open, which a deploy knows from its probe.
	Earlier []host.OpenStep
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	var o Order
	if err := json.NewDecoder(os.Stdin).Decode(&o); err != nil {
		return err
	}
	dir, err := ssh.NewRunDir(os.Getenv)
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	local := child.Local{Env: os.Environ()}
	client := &ssh.Client{Local: local, Dir: dir}
	id, err := client.Prepare(ctx, o.Node.Name, o.Settings)
	if err != nil {
		return err
	}
	connection, err := id.Connect(ctx)
	if err != nil {
		return err
	}
	if o.Settings.User != nodemap.Root {
		id.Settings.Remote.Elevator = elevate.New(nodemap.Elevation{{Program: nodemap.Sudo}}, o.Settings.User, nil)
	}
	runner := remote.New(connection, id.Settings.Remote)
	defer runner.Close()
	a := action.Actor{Node: o.Node, Host: runner, Local: local, RunID: fmt.Sprintf("run-%d", syscall.Getpid()), Earlier: o.Earlier}
	for _, step := range o.Do {
		if err := a.Do(ctx, step, os.Stdout); err != nil {
			return err
		}
	}
	// A deploy undoes steps after an interrupt, too.
	ctx = context.WithoutCancel(ctx)
	for _, step := range o.Undo {
		if err := a.Undo(ctx, step, os.Stdout); err != nil {
			return err
		}
	}
	if o.Close {
		return a.Close(ctx)
	}
	return nil
}
