package main

import (
	"fmt"
	"io"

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

// printCase prints the medians of a case, with their ratios to never and the goals that they meet or miss.
func printCase(w io.Writer, name string, g generation, rows []row) {
	fmt.Fprintf(w, "### %s\n\n", titles[name])
	fmt.Fprintln(w, "| Mbit/s | way | bytes | of never | seconds | of never | whole command | memory, deployer | memory, host | runs |")
	fmt.Fprintln(w, "|---|---|---|---|---|---|---|---|---|---|")
	var load float64
	for _, r := range rows {
		for _, s := range r.results {
			load = max(load, s.Load)
		}
		if r.failed() {
			fmt.Fprintf(w, "| %d | %s | %s | | | | | | | %d |\n", r.mbit, ways[r.way].Name, r.results[len(r.results)-1].Failed, len(r.results))
			continue
		}
		s := trial.Median(r.results)
		bytes, seconds := ratios(name, r, rows)
		fmt.Fprintf(w, "| %d | %s | %d | %s | %.2f | %s | %.2f s | %s | %s | %d |\n",
			r.mbit, ways[r.way].Name, wire(s), bytes, s.Seconds, seconds, s.Whole, mib(s.Peak), mib(r.hostPeak), len(r.results))
	}
	fmt.Fprintf(w, `
%d new paths with %d NAR bytes. Round trips take %v. Load of the machine: up to %.1f.
Bytes count both directions; a link without a run of never compares them with never's on the slowest other link.
Seconds leave out the login and, for deploy-ssh, all but the copy phase.
Memory is the peak of the deployer's program, and of the largest process of Nix or zstd on the host.

`, len(g.paths), g.nar, roundTrip, load)
}

// ratios compares a row with never. On a fast link auto may rightly send whole paths, so there
// its goal is the time and not the bytes.
func ratios(name string, r row, rows []row) (bytes, seconds string) {
	bytes, seconds = "—", "—"
	var base *row
	for i, o := range rows {
		if o.way == never && !o.failed() && (base == nil || o.mbit == r.mbit || base.mbit != r.mbit && o.mbit < base.mbit) {
			base = &rows[i]
		}
	}
	if base == nil {
		return bytes, seconds
	}
	s, whole := trial.Median(r.results), trial.Median(base.results)
	bytes = ratio(float64(wire(s))/float64(wire(whole)), bytesGoal[name], r.way == always || r.way == auto && r.mbit < fast)
	if base.mbit == r.mbit {
		seconds = ratio(s.Seconds/whole.Seconds, timeGoal, r.way == auto && r.mbit >= fast)
	}
	return bytes, seconds
}

func ratio(value, goal float64, applies bool) string {
	switch {
	case !applies || goal == 0:
		return fmt.Sprintf("%.3f", value)
	case value <= goal:
		return fmt.Sprintf("%.3f (goal %g: met)", value, goal)
	}
	return fmt.Sprintf("%.3f (goal %g: **missed**)", value, goal)
}

func wire(s trial.Result) int64 { return s.Wire + s.Back }

func mib(bytes int64) string {
	if bytes == 0 {
		return "—"
	}
	return fmt.Sprintf("%d MiB", bytes>>20)
}
