// Bench measures how long it takes to bring closures to a host, by deploy-ssh and by
// every way that Nix has, over the same links, in the same run: see docs/benchmarks.md.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/stage"
	"github.com/deploy-ssh/deploy-ssh/tests/bench/trial"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// links are what is between deployer and host. Latency is half of a round trip.
var links = map[string]rig.LinkSpec{
	"loopback":     {},
	"200Mbit-50ms": {Latency: 25 * time.Millisecond, BytesPerSecond: 25_000_000},
	"20Mbit-100ms": {Latency: 50 * time.Millisecond, BytesPerSecond: 2_500_000},
	"8Mbit-50ms":   {Latency: 25 * time.Millisecond, BytesPerSecond: 1_000_000},
}

func main() { stage.Main("bench", run) }

func run(ctx context.Context) error {
	var b bench
	linkNames := flag.String("links", "loopback,200Mbit-50ms,20Mbit-100ms", "links, separated by commas")
	only := flag.String("only", "", "ways, separated by commas; empty means all")
	cases := flag.String("cases", allCases, "cases, separated by commas; see docs/benchmarks.md")
	flag.StringVar(&b.other, "other", "", "another build of deploy-ssh to compare with")
	flag.StringVar(&b.suite, "suite", rig.DefaultSuite(), "Debian release of both hosts")
	flag.IntVar(&b.paths, "paths", 800, "store paths of the closure")
	flag.IntVar(&b.mib, "mib", 255, "size of the closure in MiB")
	flag.IntVar(&b.rounds, "rounds", 3, "how often each way is measured; one that takes over 30 s only once")
	flag.DurationVar(&b.limit, "limit", 3*time.Minute, "how long one copy may take")
	flag.StringVar(&b.levels, "levels", "zstd", "values of --compress, separated by commas")
	flag.StringVar(&b.file, "file", "bench.jsonl", "where measurements are kept; what is there is not measured again")
	program := flag.String("program", "", "the build of deploy-ssh to measure; empty means this checkout")
	flag.Parse()
	if *only != "" {
		b.only = strings.Split(*only, ",")
	}
	b.cases = strings.Split(*cases, ",")
	for _, c := range b.cases {
		if !slices.Contains(strings.Split(allCases, ","), c) {
			return fmt.Errorf("no case is called %q", c)
		}
	}
	var err error
	if b.samples, err = readSamples(b.file); err != nil {
		return err
	}
	var chosen []string
	for _, name := range strings.Split(*linkNames, ",") {
		if _, ok := links[name]; !ok {
			return fmt.Errorf("no link is called %q", name)
		}
		chosen = append(chosen, name)
	}
	hosts := trial.Stage(b.suite)
	hosts.Program = *program
	return hosts.Use(ctx, func(r *rig.Rig) error {
		b.rig = r
		if err := b.installOther(ctx); err != nil {
			return err
		}
		prepared := map[string]copyCase{}
		for _, name := range b.cases {
			if prepared[name], err = b.prepare(ctx, name); err != nil {
				return err
			}
		}
		fmt.Fprintln(os.Stderr, "the closures are built")
		for _, name := range b.cases {
			c, over := prepared[name], chosen
			if c.link != "" {
				over = []string{c.link}
			}
			for _, link := range over {
				if err := b.measure(ctx, name, c, link); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// bench is a rig and what to measure on it.
type bench struct {
	suite, levels, file, other string
	paths, mib, rounds         int
	limit                      time.Duration
	only, cases                []string
	samples                    []sample

	rig *rig.Rig
	has string // the toplevel that reset has left on the host
}

// installOther puts the other build on the deployer, if there is one.
func (b *bench) installOther(ctx context.Context) error {
	if b.other == "" {
		return nil
	}
	program, err := os.ReadFile(b.other)
	if err != nil {
		return err
	}
	return b.rig.Deployer.WriteFile(ctx, trial.OtherProgram, program, 0o755)
}

// measure measures what is not measured yet of a case on one link, and prints its table. The ways
// take turns, in a new order in each round, so that what else the machine does meets all.
func (b *bench) measure(ctx context.Context, name string, c copyCase, link string) error {
	relay, err := b.rig.Relay(ctx, b.rig.Host(trial.Host), 22, links[link])
	if err != nil {
		return err
	}
	defer relay.Close()
	ways := slices.DeleteFunc(waysOf(c, strings.Split(b.levels, ","), b.other != ""), func(w trial.Way) bool { return b.only != nil && !slices.Contains(b.only, w.Name) })
	size, err := b.rig.Deployer.Sh(ctx, "nix path-info --json --closure-size "+c.want+" 2>/dev/null | grep -o '\"closureSize\":[0-9]*' | cut -d: -f2")
	if err != nil {
		return err
	}
	nar, err := strconv.ParseInt(strings.TrimSpace(size), 10, 64)
	if err != nil {
		return fmt.Errorf("the size of %s: %w", c.want, err)
	}
	// The first copy of a closure is slower, because a virtual machine has yet to get the memory for it.
	if c.have == "" {
		if err := trial.Transplant(ctx, b.rig, c.want); err != nil {
			return err
		}
	}
	for round := range b.rounds {
		for i := range ways {
			w := ways[(i+round)%len(ways)]
			s := sample{Suite: b.suite, Paths: b.paths, MiB: b.mib, Link: link, Case: name, Way: w.Name, Round: round, NAR: nar}
			if b.measured(s) {
				continue
			}
			if err := b.reset(ctx, c.have); err != nil {
				return err
			}
			if s.Result, err = b.copy(ctx, c, relay, w); err != nil {
				return err
			}
			fmt.Fprintf(os.Stderr, "%s %s %d: %s %.2fs %d bytes %s\n", link, name, round, w.Name, s.Seconds, s.Wire, s.Failed)
			if err := b.keep(s); err != nil {
				return err
			}
		}
	}
	b.table(os.Stdout, link, name)
	return nil
}

// reset leaves on the host its first system and the closure of have, which came
// from the deployer's store around the network.
func (b *bench) reset(ctx context.Context, have string) error {
	web1 := b.rig.Host(trial.Host)
	roots := "/nix/var/nix/gcroots/deploy-ssh*"
	if have != b.has {
		roots += " /nix/var/nix/gcroots/bench"
	}
	if _, err := web1.Sh(ctx, "rm -rf "+roots+"; nix-collect-garbage >/dev/null 2>&1; rm -rf /nix/var/nix/temproots"); err != nil {
		return err
	}
	had := b.has
	b.has = have
	if have == "" || have == had {
		return nil
	}
	if err := trial.Transplant(ctx, b.rig, have); err != nil {
		return err
	}
	_, err := web1.Sh(ctx, "ln -sfn "+have+" /nix/var/nix/gcroots/bench")
	return err
}
