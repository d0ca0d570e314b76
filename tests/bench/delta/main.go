// Delta measures the update of a host from one generation of real packages to the next: by deploy-ssh with and
// without delta copies, by nix copy, and by the host's own download from a binary cache, over the same links.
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
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/stage"
	"github.com/deploy-ssh/deploy-ssh/tests/bench/trial"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/bulk"
)

func main() { stage.Main("delta", run) }

// bench is what to measure, and the rig to measure it on.
type bench struct {
	plan
	limit time.Duration
	rig   *rig.Rig
}

func run(ctx context.Context) error {
	var b bench
	links := flag.String("links", "10,30,50,100,200", "links in Mbit/s, separated by commas")
	cases := flag.String("cases", release, "how the new generation differs, separated by commas: by point releases (release), only in its store hashes (rebuilt), or by all new versions (mixed)")
	names := flag.String("ways", auto+","+always+","+never, "ways, separated by commas; there are also "+nixCopy+" and "+cache)
	suite := flag.String("suite", rig.DefaultSuite(), "Debian release of the hosts and the packages")
	mb := flag.Int64("mb", 220, "take packages until they have this many MB, unpacked")
	flag.IntVar(&b.rounds, "rounds", 3, "how often each way is measured on each link; the median counts")
	flag.DurationVar(&b.limit, "limit", 5*time.Minute, "how long one copy may take")
	flag.Parse()
	b.cases, b.ways = strings.Split(*cases, ","), strings.Split(*names, ",")
	for link := range strings.SplitSeq(*links, ",") {
		mbit, err := strconv.Atoi(link)
		if err != nil || mbit <= 0 {
			return fmt.Errorf("link %q: want a number of Mbit/s", link)
		}
		b.links = append(b.links, mbit)
	}
	if err := b.check(); err != nil {
		return err
	}
	older, newer, err := bulk.Pairs(ctx, *suite, *mb*1e6, os.Stderr)
	if err != nil {
		return err
	}
	printPackages(os.Stdout, older, newer)
	return trial.Stage(*suite).Use(ctx, func(r *rig.Rig) error {
		b.rig = r
		if err := b.install(ctx, older); err != nil {
			return err
		}
		var failed error
		packages := map[string][]bulk.Package{release: bulk.PointReleases(older, newer), rebuilt: older, mixed: newer}
		for i, name := range b.cases {
			next, err := b.build(ctx, 2+i, packages[name])
			if err != nil {
				return err
			}
			rows, err := b.measure(ctx, name, next)
			if err != nil {
				return err
			}
			printCase(os.Stdout, name, next, rows)
			if slices.ContainsFunc(rows, row.failed) {
				failed = errors.New("some copies failed")
			}
		}
		return failed
	})
}
