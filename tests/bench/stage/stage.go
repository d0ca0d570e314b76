// Package stage is common to all benchmarks: a program that ends at a signal, and
// a rig whose hosts run and boot a first system.
package stage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Main is the main function of the benchmark of that name. An interrupt or SIGTERM ends
// run's context; an error is printed, and the exit code is 1.
func Main(name string, run func(context.Context) error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

// Stage is a rig to measure on.
type Stage struct {
	// Suite is the Debian release of all hosts; empty means the rig's own.
	Suite string
	// Targets are the hosts that are deployed to.
	Targets []rig.Target
	// Flake is the text of the deployer's flake, see [rigworld.Prepare], and First the
	// attribute of the system that all targets are to run and boot.
	Flake, First string
	// Program is the file of deploy-ssh to use; if it is empty, this checkout is built.
	Program string
	// Before, if not nil, is done to the rig before anything is put on its hosts.
	Before func(context.Context, *rig.Rig) error
}

func (s Stage) program(ctx context.Context) ([]byte, error) {
	if s.Program != "" {
		return os.ReadFile(s.Program)
	}
	return rigworld.BuildProgram(ctx, false)
}

// Use brings the rig up, with the program on its deployer, has do measure on it, and takes
// the rig down, however that ends.
func (s Stage) Use(ctx context.Context, do func(*rig.Rig) error) (err error) {
	program, err := s.program(ctx)
	if err != nil {
		return err
	}
	r, err := rig.Up(ctx, rig.Config{Suite: s.Suite, Targets: s.Targets, Log: os.Stderr})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Down(context.WithoutCancel(ctx))) }()
	if s.Before != nil {
		if err := s.Before(ctx, r); err != nil {
			return err
		}
	}
	if err := rigworld.Prepare(ctx, r, program, s.Flake); err != nil {
		return err
	}
	first, err := rigworld.BuildToplevel(ctx, r, ".#"+s.First)
	if err != nil {
		return err
	}
	if err := rigworld.Install(ctx, r, first, r.Targets...); err != nil {
		return err
	}
	return do(r)
}
