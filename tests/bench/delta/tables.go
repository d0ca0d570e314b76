package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/trial"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/bulk"
)

var titles = map[string]string{
	release: "Point releases: new versions that begin with the same two numbers",
	mixed:   "Mixed: all new versions, also those with new features",
	rebuilt: "Rebuilt: the old versions with other store hashes",
}

func printPackages(w io.Writer, older, newer []bulk.Package) {
	fmt.Fprint(w, "### Packages\n\n| package | old | new | MB |\n|---|---|---|---|\n")
	var size int64
	for i, p := range newer {
		fmt.Fprintf(w, "| %s | %s | %s | %.1f |\n", p.Name, older[i].Version, p.Version, float64(p.Size)/1e6)
		size += p.Size
	}
	fmt.Fprintf(w, "| all %d | | | %.1f |\n\n", len(newer), float64(size)/1e6)
}

// printCase prints the medians of a case.
func printCase(w io.Writer, name string, g generation, rows []row) {
	fmt.Fprintf(w, "### %s\n\n", titles[name])
	fmt.Fprintln(w, "| Mbit/s | way | bytes | seconds | of the better of always and never | whole command | memory, deployer | memory, host | runs |")
	fmt.Fprintln(w, "|---|---|---|---|---|---|---|---|---|")
	var load float64
	for _, r := range rows {
		for _, s := range r.results {
			load = max(load, s.Load)
		}
		if r.failed() {
			fmt.Fprintf(w, "| %d | %s | %s | | | | | | %d |\n", r.mbit, ways[r.way].Name, r.results[len(r.results)-1].Failed, len(r.results))
			continue
		}
		s := trial.Median(r.results)
		fmt.Fprintf(w, "| %d | %s | %d | %.2f | %s | %.2f s | %s | %s | %d |\n",
			r.mbit, ways[r.way].Name, wire(s), s.Seconds, ofTheBetter(r, rows), s.Whole, mib(s.Peak), mib(r.hostPeak), len(r.results))
	}
	fmt.Fprintf(w, `
%d new paths with %d NAR bytes. Round trips take %v. Load of the machine: up to %.1f.
Bytes count both directions.
Seconds leave out the login and, for deploy-ssh, all but the copy phase.
Memory is the peak of the deployer's program, and of the largest process of Nix or zstd on the host.

`, len(g.paths), g.nar, roundTrip, load)
}

// ofTheBetter is a row's time as a share of that of always or never on the same link, whichever is faster.
func ofTheBetter(r row, rows []row) string {
	var fixed []float64
	for _, o := range rows {
		if o.mbit == r.mbit && (o.way == always || o.way == never) && !o.failed() {
			fixed = append(fixed, trial.Median(o.results).Seconds)
		}
	}
	if len(fixed) < 2 {
		return "—"
	}
	return fmt.Sprintf("%.2f", trial.Median(r.results).Seconds/slices.Min(fixed))
}

func wire(s trial.Result) int64 { return s.Wire + s.Back }

func mib(bytes int64) string {
	if bytes == 0 {
		return "—"
	}
	return fmt.Sprintf("%d MiB", bytes>>20)
}
