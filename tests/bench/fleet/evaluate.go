package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// few is the number of hosts that the whole fleet is compared with.
const few = 10

// measureEvaluation prints how long a plan takes for a few hosts and for all, if each host evaluates its own system. The
// evaluation only sleeps, because the hosts share this machine's processors, and real hosts have their own.
func (b *bench) measureEvaluation(ctx context.Context) error {
	fmt.Printf("plan --no-build --remote-eval, with an evaluation that sleeps for %v\n\n", b.sleep)
	fmt.Println("| hosts | seconds | CPU deployer | CPU hosts | peak memory | processes |\n|---|---|---|---|---|---|")
	var seconds []float64
	for _, count := range []int{min(few, b.hosts), b.hosts} {
		edit := fmt.Appendf(nil, "{ mark = %q; seconds = %q; }", fmt.Sprint(time.Now().UnixNano()), fmt.Sprint(b.sleep.Seconds()))
		if err := b.rig.Deployer.WriteFile(ctx, rigworld.Flake+"/edit.nix", edit, 0o644); err != nil {
			return err
		}
		var names []string
		for i := range count {
			names = append(names, fmt.Sprint("h", i))
		}
		s, err := b.once(ctx, "deploy-ssh plan --no-build --json --remote-eval .#sleepy --on "+strings.Join(names, ","), count, "", 2*time.Second)
		if err != nil {
			return fmt.Errorf("%d hosts: %w", count, err)
		}
		if s.seconds < b.sleep.Seconds() {
			return fmt.Errorf("the plan for %d hosts took only %.1f s, so nothing was evaluated", count, s.seconds)
		}
		s.print(fmt.Sprint(count))
		seconds = append(seconds, s.seconds)
	}
	fmt.Printf("\nratio of the times: %.2f\n\n", seconds[1]/seconds[0])
	return nil
}
