package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/soak/data"
	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/history"
)

// dataWay has hosts and an oracle of its own, so it is never mixed with the other ways.
const dataWay = "data"

// dataFlags are those that only the way data has.
type dataFlags struct {
	history, program, checkout string
	postgres                   bool
}

func (f *dataFlags) define() {
	flag.StringVar(&f.history, "history", "", "with -way data: play only this history, as a finding has printed it")
	flag.BoolVar(&f.postgres, "postgres", false, "with -way data: every fourth history has the real PostgreSQL; needs micromamba")
	flag.StringVar(&f.program, "program", "", "with -way data: test this file of deploy-ssh, instead of building one")
	flag.StringVar(&f.checkout, "checkout", "", "with -way data: take the Nix library from this checkout, such as that of -program")
}

// soakData plays the way data, with the hosts, deploys and seed of s.
func (s *soak) soakData(ctx context.Context, f dataFlags) (err error) {
	if s.hosts < 1 || s.deploys < 1 || flag.NArg() > 0 {
		return errors.New("-hosts and -deploys are at least 1, and there are no other arguments")
	}
	d := &data.Soak{
		Seed:      s.seed,
		Histories: history.Generate(s.seed, s.deploys, f.postgres),
		Hosts:     s.hosts,
		Program:   f.program,
		Library:   filepath.Join(f.checkout, "nix"),
		Log:       s.log,
	}
	if f.history != "" {
		h, err := history.Parse(f.history)
		if err != nil {
			return fmt.Errorf("-history: %w", err)
		}
		d.Histories = []history.History{h}
	}
	r, err := rig.Up(ctx, d.Rig())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Down(context.WithoutCancel(ctx))) }()
	return d.Run(ctx, r, os.Stdout)
}
