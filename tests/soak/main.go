// Soak deploys to real hosts again and again, with faults at random moments. An oracle reads each host
// without the program and compares it with the verdict. A census before and after finds what has leaked.
// docs/benchmarks.md has the figures.
package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/stage"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

//go:embed flake.nix
var flake string

// groupSize is how many hosts one run of the program deploys. The groups don't wait for each other, so runs
// share the deployer's known hosts, reports and caches.
const groupSize = 4

// mix has the kinds of the hosts, in turn; an empty one is a plain host. Its length is odd, so that each kind gets different places
// in the groups. A host with an inhibitor could not reboot.
var mix = []rig.Kind{"", rig.SharedStore, rig.Uutils, rig.AgentSudo, rig.LXC, rig.Restricted, rig.UTF8, rig.DaemonProxy, ""}

// soak is one call of this program.
type soak struct {
	hosts, deploys int
	// percent of the deploys get one of the faults.
	percent int
	faults  []fault
	ways    []way
	seed    uint64
	// log gets each finding at once, and the progress.
	log io.Writer

	rig   *rig.Rig
	begun atomic.Int64
	tally tally
}

func main() {
	s := &soak{log: os.Stderr}
	flag.IntVar(&s.hosts, "hosts", 20, "how many hosts")
	flag.IntVar(&s.deploys, "deploys", 1000, "how many deploys; a deploy is one node of one run")
	flag.IntVar(&s.percent, "percent", 30, "how many of a hundred deploys get a fault")
	flag.Uint64Var(&s.seed, "seed", uint64(time.Now().Unix()), "chooses the faults; the machine's timing still differs from call to call")
	only := flag.String("only", "", "only the faults whose names contain this")
	one := flag.String("way", "", "only rounds of this way: apply, reboot, rollback, lockstep, waves, two, beside or profiles; or data, which follows a service's writes")
	var forData dataFlags
	forData.define()
	flag.Parse()
	if *one == dataWay {
		stage.Main("soak", func(ctx context.Context) error { return s.soakData(ctx, forData) })
		return
	}
	s.ways = slices.DeleteFunc(slices.Clone(ways), func(w way) bool { return *one != "" && w != way(*one) })
	if way(*one) == rollback {
		s.ways = append(s.ways, plain) // to have somewhere to go back to
	}
	s.faults = slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return !strings.Contains(f.name, *only) })
	stage.Main("soak", func(ctx context.Context) error {
		if s.hosts < 1 || s.deploys < 1 || len(s.faults) == 0 || len(s.ways) == 0 || flag.NArg() > 0 {
			return errors.New("-hosts and -deploys are at least 1, -only is part of a fault's name, -way is the name of a way, and there are no other arguments")
		}
		if forData != (dataFlags{}) {
			return errors.New("-history, -postgres, -program and -checkout need -way data")
		}
		return s.stage().Use(ctx, func(r *rig.Rig) error { return s.run(ctx, r, os.Stdout) })
	})
}

func (s *soak) stage() stage.Stage {
	numbers := strings.NewReplacer("hosts = 0", "hosts = "+strconv.Itoa(s.hosts), "rounds = 0", "rounds = "+strconv.Itoa(s.deploys+8))
	on := stage.Stage{First: "first", Flake: numbers.Replace(flake)}
	for i := range s.hosts {
		target := rigworld.Target(fmt.Sprintf("h%d", i), 22)
		// Without ClientAliveInterval, sshd keeps the session of a frozen connection until TCP gives up.
		target.SSHConfig = "LogLevel INFO\nClientAliveInterval 10\nLoginGraceTime 30\n"
		// Sessions and root's own systemd cost processor time, so one host of each group has them.
		if i%groupSize != 0 {
			target.SSHConfig += "UsePAM no\n"
			delete(target.Files, "/var/lib/systemd/linger/root")
		}
		if i%groupSize < 2 {
			target.Files["/etc/machine-id"] = sharedID
		}
		on.Targets = append(on.Targets, target)
	}
	return on
}

// run soaks the rig and prints the figures. Any finding is an error.
func (s *soak) run(ctx context.Context, r *rig.Rig, out io.Writer) error {
	s.rig = r
	for _, h := range r.Hosts() {
		if _, err := h.Sh(ctx, "mkdir /root/soak && touch /root/soak/began"); err != nil {
			return err
		}
	}
	var targets []*target
	for i, h := range r.Targets {
		kind := mix[i%len(mix)]
		if kind != "" {
			if err := h.Become(ctx, kind); err != nil {
				return err
			}
		}
		if _, err := h.Sh(ctx, addHomeUser); err != nil {
			return err
		}
		relay, err := r.Relay(ctx, h, 22, rig.LinkSpec{})
		if err != nil {
			return err
		}
		defer relay.Close()
		targets = append(targets, &target{Host: h, kind: kind, relay: relay})
	}
	var groups []*group
	for some := range slices.Chunk(targets, groupSize) {
		groups = append(groups, &group{soak: s, targets: some, usual: map[way]time.Duration{}, random: rand.New(rand.NewPCG(s.seed, uint64(len(groups))))})
	}

	// Both censuses follow a deploy without faults, so that they compare like with like.
	if err := each(ctx, groups, (*group).calm); err != nil {
		return err
	}
	first, err := takeCensus(ctx, r, kinds)
	if err != nil {
		return err
	}
	began := time.Now()
	if err := each(ctx, groups, (*group).storm); err != nil {
		return err
	}
	fmt.Fprintf(out, "Seed %d, %d hosts, %v: ", s.seed, s.hosts, time.Since(began).Round(time.Second))
	s.tally.print(out)
	// The calm rounds would remove a secret that a fault has left in a run's folder or in the store.
	untidy, err := takeCensus(ctx, r, nil)
	if err != nil {
		return err
	}
	if err := each(ctx, groups, (*group).calm); err != nil {
		return err
	}
	last, err := settledCensus(ctx, r, first)
	if err != nil {
		return err
	}
	for _, leak := range slices.Concat(untidy.strays(), last.leaks(first)) {
		s.found(leak)
	}

	early, late, err := peakMemory(ctx, r)
	if err != nil {
		return err
	}
	if s.deploys >= 20*s.hosts && late > early*2 { // with fewer, the first half may lack a large copy
		s.found("the program needs more and more memory")
	}

	last.print(out, first)
	fmt.Fprintf(out, "| the program's peak memory in each half, KiB | %d → %d | |\n", early, late)
	if n := s.tally.findings.Load(); n > 0 {
		return fmt.Errorf("%d findings; see above", n)
	}
	fmt.Fprintln(out, "\nEvery verdict was true, and nothing has leaked.")
	return nil
}

// found reports something that must not happen.
func (s *soak) found(text string) {
	s.tally.findings.Add(1)
	fmt.Fprintln(s.log, "FOUND", text)
}

// each works on all items at once, until the first error.
func each[T any](ctx context.Context, items []T, do func(T, context.Context) error) error {
	p := pool.New().WithContext(ctx).WithCancelOnError().WithFirstError()
	for _, item := range items {
		p.Go(func(ctx context.Context) error { return do(item, ctx) })
	}
	return p.Wait()
}

// pause reports whether the time has passed before ctx ended.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
