// Package data is the soak that follows a service's data. Clients keep ordering while hosts play random histories, and an oracle
// counts what is missing. ../README.md describes it.
package data

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/history"
)

//go:embed flake.nix
var flake string

// shopProgram is where the hosts have the program in shop/. The systems wrap it in a package with a version.
const shopProgram = "/usr/local/libexec/soak"

// Soak plays histories, each on a host of its own.
type Soak struct {
	// Seed is the one that has made the histories. It is only printed.
	Seed      uint64
	Histories []history.History
	// Hosts is how many play side by side.
	Hosts int
	// Program is the file of deploy-ssh; if it is empty, this checkout is built. Library is the folder nix that belongs to it.
	Program, Library string
	// Log gets a line for each history, and its findings.
	Log io.Writer

	deploys atomic.Int64
	tally   tally
}

// Rig describes the hosts that [Soak.Run] needs.
func (s *Soak) Rig() rig.Config {
	config := rig.Config{Log: s.Log}
	for i := range min(s.Hosts, len(s.Histories)) {
		target := rigworld.Target(fmt.Sprint("h", i), 22)
		// Without ClientAliveInterval, sshd keeps the session of a lost connection until TCP gives up. PAM and root's own systemd
		// would only cost processor time.
		target.SSHConfig = "ClientAliveInterval 10\nUsePAM no\n"
		delete(target.Files, "/var/lib/systemd/linger/root")
		config.Targets = append(config.Targets, target)
	}
	return config
}

// Run plays all histories and prints the figures. Any finding is an error.
func (s *Soak) Run(ctx context.Context, r *rig.Rig, out io.Writer) error {
	if err := s.prepare(ctx, r); err != nil {
		return err
	}
	began := time.Now()
	var next atomic.Int64
	hosts := pool.New().WithErrors()
	for _, h := range r.Targets {
		hosts.Go(func() error {
			host := &machine{Host: h}
			for {
				i := int(next.Add(1)) - 1
				if i >= len(s.Histories) {
					return nil
				}
				// After an error, nobody knows the state of this host. The others go on.
				if err := s.play(ctx, r, host, i); err != nil {
					return err
				}
			}
		})
	}
	err := hosts.Wait()
	fmt.Fprintf(out, "Seed %d, %d hosts, %v: ", s.Seed, len(r.Targets), time.Since(began).Round(time.Second))
	if err := errors.Join(err, s.tally.print(out)); err != nil {
		return err
	}
	fmt.Fprintln(out, "No order was lost.")
	return nil
}

func (s *Soak) prepare(ctx context.Context, r *rig.Rig) error {
	program, err := s.program(ctx)
	if err != nil {
		return err
	}
	if err := rigworld.Prepare(ctx, r, program, flake); err != nil {
		return err
	}
	if err := r.Deployer.CopyTree(ctx, os.DirFS(s.Library), rigworld.Flake+"/nix"); err != nil {
		return err
	}
	// If all histories open the deployer's new store at once, Nix may fail with "database is busy".
	if _, err := r.Deployer.Sh(ctx, "nix-store --init"); err != nil {
		return err
	}
	shop, err := buildShop(ctx)
	if err != nil {
		return err
	}
	for _, h := range r.Targets {
		if err := h.WriteFile(ctx, shopProgram, shop, 0o755); err != nil {
			return err
		}
	}
	return nil
}

func (s *Soak) program(ctx context.Context) ([]byte, error) {
	if s.Program != "" {
		return os.ReadFile(s.Program)
	}
	return rigworld.BuildProgram(ctx, false)
}

func buildShop(ctx context.Context) ([]byte, error) {
	dir, err := os.MkdirTemp("", "soak-shop-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	path := filepath.Join(dir, "shop")
	build := exec.CommandContext(ctx, "go", "build", "-trimpath", "-o", path, "github.com/deploy-ssh/deploy-ssh/tests/soak/data/shop")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("building the shop: %w\n%s", err, out)
	}
	return os.ReadFile(path)
}

// postgresMu keeps two hosts from downloading PostgreSQL into the same folder.
var postgresMu sync.Mutex

func installPostgres(ctx context.Context, h *rig.Host) error {
	postgresMu.Lock()
	defer postgresMu.Unlock()
	return rigworld.InstallPostgres(ctx, h)
}

// play plays one history, and reports it.
func (s *Soak) play(ctx context.Context, r *rig.Rig, host *machine, i int) error {
	h := s.Histories[i]
	name := fmt.Sprintf("seed %d, history %d", s.Seed, i+1)
	p := &player{rig: r, host: host, history: h, home: fmt.Sprint("/root/history-", i+1), deploys: &s.deploys}
	err := p.play(ctx)
	s.tally.add(&p.outcome)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err == nil && len(p.findings) == 0 {
		fmt.Fprintf(s.Log, "ok    %s: %v\n", name, h)
		return nil
	}

	file, saveErr := p.saveTranscript(ctx)
	for _, f := range p.findings {
		played := history.History{Traits: h.Traits, Events: h.Events[:f.events]}
		fmt.Fprintf(s.Log, "FOUND %s, after %d deploys: %s: %s\n      again: %s\n      transcript: %s\n", name, f.deploys, f.Kind, f.Text, replay(played), file)
	}
	if err != nil {
		err = fmt.Errorf("%s: %w\n      again: %s\n      transcript: %s", name, err, replay(h), file)
	}
	return errors.Join(err, saveErr)
}

// replay is the command that plays a history again.
func replay(h history.History) string {
	return fmt.Sprintf(`make soak SOAK='-way data -history "%v"'`, h)
}

// saveTranscript writes the transcript to a file, with the end of the host's journal.
func (p *player) saveTranscript(ctx context.Context) (string, error) {
	journal, err := p.host.Sh(ctx, "journalctl --utc -o short-precise -n 2000")
	if err != nil {
		journal = err.Error()
	}
	file, err := os.CreateTemp("", "soak-data-*.log")
	if err != nil {
		return "", err
	}
	_, err = fmt.Fprintf(file, "%v\n%s\nThe host's journal:\n%s", p.history, p.transcript.String(), journal)
	return file.Name(), errors.Join(err, file.Close())
}
