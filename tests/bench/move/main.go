// Move measures how long moveData keeps a service down, beside cp -a and a sync of the same files. Run it in the project's folder.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/stage"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

func main() { stage.Main("bench-move", run) }

// flakeText has a service that notes the times of its stop and its start. The file n.nix has the number of its folder.
const flakeText = `{ outputs = _:
  let
    system = n: (import ./toplevels { }).mkToplevel {
      name = "web";
      units."shop.service".wantedBy = [ "multi-user.target" ];
      units."shop.service".text = ''
        [Service]
        StateDirectory=shop${toString n}
        ExecStartPre=/bin/sh -c 'date +%%s%%3N >/run/shop-started'
        ExecStart=/bin/sleep infinity
        ExecStopPost=/bin/sh -c 'test -e /run/shop-stopped || date +%%s%%3N >/run/shop-stopped'
      '';
    };
    n = import ./n.nix;
    move = (import ./nix/lib.nix).moveData { service = "shop"; from = "/var/lib/shop${toString (n - 1)}"; to = "/var/lib/shop${toString n}"; };
  in { first = system 0; nodes.web = { toplevel = system n; modules = [ move ]; deploy.settleTime = "0s"; }; };
}`

func run(ctx context.Context) error {
	files := flag.Int("files", 20, "how many thousand files of 4 kB the folder has")
	megabytes := flag.Int("mb", 0, "the size of one more file")
	rounds := flag.Int("rounds", 3, "how often each method runs; the median counts")
	flag.Parse()
	if *rounds < 1 || min(*files, *megabytes) < 0 || flag.NArg() > 0 {
		return errors.New("-rounds is at least 1, no other number is below 0, and there are no other arguments")
	}
	on := stage.Stage{Flake: flakeText, First: "first", Targets: []rig.Target{rigworld.Target("web", 22)}}
	return on.Use(ctx, func(r *rig.Rig) error {
		b := bench{deployer: r.Deployer, host: r.Host("web")}
		if err := b.deployer.CopyTree(ctx, os.DirFS("nix"), rigworld.Flake+"/nix"); err != nil {
			return err
		}
		return b.compare(ctx, *files, *megabytes, *rounds)
	})
}

type bench struct {
	deployer, host *rig.Host
	// folder is the number of the one that the service uses.
	folder int
}

// compare prints the times. Those of the moves are less the downtime for an almost empty folder, which is that of the switch.
func (b *bench) compare(ctx context.Context, files, megabytes, rounds int) error {
	if _, err := b.host.Sh(ctx, "systemctl daemon-reload && systemctl start shop && echo monday >/var/lib/shop0/orders"); err != nil {
		return err
	}
	empty, err := inTurns(ctx, rounds, b.move)
	if err != nil {
		return err
	}
	fill := fmt.Sprintf(`set -e; cd /var/lib/shop%d; head -c %dM /dev/urandom >large
		for d in $(seq %d); do mkdir $d; head -c 4096000 /dev/urandom | split -b 4096 -a 3 - $d/; done`, b.folder, megabytes, files)
	if _, err := b.host.Sh(ctx, fill); err != nil {
		return err
	}
	full, err := inTurns(ctx, rounds, b.move, b.copy)
	if err != nil {
		return err
	}
	ofSwitch, moves, copies := median(empty[0]), full[0], full[1]
	for i := range moves {
		moves[i] -= ofSwitch
	}
	fmt.Printf("| files | one more | `moveData` | `cp -a` and `sync` | ratio | an empty move |\n|---|---|---|---|---|---|\n")
	fmt.Printf("| %d | %d MB | %s | %s | %.2f | %s |\n", files*1000, megabytes, spread(moves), spread(copies), median(moves)/median(copies), spread(empty[0]))
	return nil
}

// inTurns returns the seconds that each method has taken, in ascending order.
func inTurns(ctx context.Context, rounds int, methods ...func(context.Context) (float64, error)) ([][]float64, error) {
	times := make([][]float64, len(methods))
	for range rounds {
		for i, method := range methods {
			seconds, err := method(ctx)
			if err != nil {
				return nil, err
			}
			times[i] = append(times[i], seconds)
			slices.Sort(times[i])
		}
	}
	return times, nil
}

// move deploys the service's next folder, and returns its downtime. Deleting the old one would slow the next copy down.
func (b *bench) move(ctx context.Context) (float64, error) {
	b.folder++
	if _, err := b.host.Sh(ctx, "rm -f /run/shop-stopped && sync"); err != nil {
		return 0, err
	}
	output, err := b.deployer.Sh(ctx, fmt.Sprintf("cd %s && echo %d >n.nix && deploy-ssh apply 2>&1", rigworld.Flake, b.folder))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(output) {
		if strings.Contains(line, "copied ") {
			fmt.Fprint(os.Stderr, line)
		}
	}
	return b.seconds(ctx, "echo $(($(cat /run/shop-started) - $(cat /run/shop-stopped)))")
}

func (b *bench) copy(ctx context.Context) (float64, error) {
	const script = `set -e; sync; began=$(date +%%s%%3N); cp -a /var/lib/shop%[1]d /var/lib/copy%[1]d; sync -f /var/lib/copy%[1]d; echo $(($(date +%%s%%3N) - began))`
	return b.seconds(ctx, fmt.Sprintf(script, b.folder))
}

// seconds runs a script on the host that prints milliseconds.
func (b *bench) seconds(ctx context.Context, script string) (float64, error) {
	output, err := b.host.Sh(ctx, script)
	if err != nil {
		return 0, err
	}
	milliseconds, err := strconv.ParseFloat(strings.TrimSpace(output), 64)
	return milliseconds / 1000, err
}

func median(sorted []float64) float64 { return sorted[len(sorted)/2] }

func spread(sorted []float64) string {
	return fmt.Sprintf("%.1f (%.1f to %.1f)", median(sorted), sorted[0], sorted[len(sorted)-1])
}
