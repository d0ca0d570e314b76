// Rollback compares the time of a rollback with that of another build of the program. The two take turns on one host.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/stage"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const flake = `{ outputs = { self }:
  let
    inherit (import ./toplevels { }) mkToplevel;
    node = name: [ { name = "web"; host = "web"; toplevel = mkToplevel { inherit name; }; } ];
  in { first = mkToplevel { name = "first"; }; bad = node "bad"; fix = node "fix"; };
}`

func main() { stage.Main("bench-rollback", run) }

func run(ctx context.Context) error {
	other := flag.String("other", "", "the other build of the program")
	roundTrip := flag.Duration("rtt", 50*time.Millisecond, "round trip between the deployer and the host")
	rounds := flag.Int("rounds", 5, "how often to measure each")
	flag.Parse()
	if *other == "" || *rounds < 1 {
		return errors.New("name a program with -other, and at least one round")
	}
	binary, err := os.ReadFile(*other)
	if err != nil {
		return err
	}
	on := stage.Stage{Targets: []rig.Target{rigworld.Target("web", 22)}, Flake: flake, First: "first"}
	return on.Use(ctx, func(r *rig.Rig) error {
		if err := r.Deployer.WriteFile(ctx, "/usr/local/bin/other", binary, 0o755); err != nil {
			return err
		}
		link, err := r.Delay(ctx, *roundTrip)
		if err != nil {
			return err
		}
		defer link.Close()
		relay, err := link.Relay(ctx, r.Targets[0], 22, rig.LinkSpec{})
		if err != nil {
			return err
		}
		defer relay.Close()
		prelude := fmt.Sprintf(`cd %s; export DEPLOY_SSH_NODES='{"nodes":{"web":{"host":%q,"options":["Port=%d"]}}}'; `, rigworld.Flake, relay.Addr, relay.Port)
		return measure(*rounds, func(command string) error {
			_, err := r.Deployer.Sh(ctx, prelude+command+" --settle-time 0s")
			return err
		})
	})
}

// measure rolls back to the first generation. From the second that needs one probe. From the third it needs two, because the
// host's guess is the generation that was rolled back from. The other program is told the target, since it may choose another one.
func measure(rounds int, call func(command string) error) error {
	fmt.Println("| rollback | seconds | other program | ratio |\n|---|---|---|---|")
	for _, c := range []struct{ name, from string }{{"to the previous generation", "bad"}, {"past a bad generation", "fix"}} {
		commands := []string{"deploy-ssh rollback .#bad", "other rollback .#bad --to 1"}
		seconds := make([][]float64, len(commands))
		for range rounds {
			for i, command := range commands {
				if err := call("deploy-ssh apply .#" + c.from); err != nil {
					return err
				}
				began := time.Now()
				if err := call(command); err != nil {
					return err
				}
				seconds[i] = append(seconds[i], time.Since(began).Seconds())
			}
		}
		ours, theirs := median(seconds[0]), median(seconds[1])
		fmt.Printf("| %s | %.2f | %.2f | %.2f |\n", c.name, ours, theirs, ours/theirs)
	}
	return nil
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
