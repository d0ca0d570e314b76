package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

// row has the samples of a case, by way.
type row struct {
	benchCase
	samples [][]sample
}

func seconds(s sample) float64   { return s.wall.Seconds() }
func processor(s sample) float64 { return s.processor.Seconds() }
func elsewhere(s sample) float64 { return s.elsewhere.Seconds() }
func mebibytes(s sample) float64 { return float64(s.memory >> 20) }

// median is that of one figure of the samples.
func median(samples []sample, figure func(sample) float64) float64 {
	var all []float64
	for _, s := range samples {
		all = append(all, figure(s))
	}
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}

// withSpread returns the median time of the samples, followed by the shortest and the longest.
func withSpread(samples []sample) string {
	byTime := func(a, b sample) int { return cmp.Compare(a.wall, b.wall) }
	shortest, longest := slices.MinFunc(samples, byTime), slices.MaxFunc(samples, byTime)
	return fmt.Sprintf("%.2f s (%.2f to %.2f)", median(samples, seconds), seconds(shortest), seconds(longest))
}

// printTimes prints a line for each case: the seconds of each way, and deploy-ssh's median as a share of the others'.
func printTimes(w io.Writer, ways []way, rows []row) {
	fmt.Fprintf(w, "| changed | round trip | %s |", ways[0].name)
	for _, other := range ways[1:] {
		fmt.Fprintf(w, " %s | ratio |", other.name)
	}
	fmt.Fprintf(w, "\n|%s\n", strings.Repeat("---|", 1+2*len(ways)))
	for _, r := range rows {
		ours := median(r.samples[0], seconds)
		fmt.Fprintf(w, "| %s | %d ms | %s |", r.change, r.trip.Milliseconds(), withSpread(r.samples[0]))
		for _, samples := range r.samples[1:] {
			fmt.Fprintf(w, " %s | %.2f |", withSpread(samples), ours/median(samples, seconds))
		}
		fmt.Fprintln(w)
	}
}

// printCosts prints a line for each way.
func printCosts(w io.Writer, ways []way, r row) {
	fmt.Fprintln(w, "| | time | deployer's memory | processor time on the deployer | elsewhere |\n|---|---|---|---|---|")
	for i, way := range ways {
		s := r.samples[i]
		fmt.Fprintf(w, "| %s | %.1f s | %.0f MiB | %.0f s | %.0f s |\n", way.name, median(s, seconds), median(s, mebibytes), median(s, processor), median(s, elsewhere))
	}
}

// printBuilds prints the costs of the ways of [bench.buildFleet], and the ratios between those that are alternatives.
func printBuilds(w io.Writer, ways []way, r row, source int64) {
	fmt.Fprintln(w, "| | time | processor | peak memory | sent |\n|---|---|---|---|---|")
	kilobytes := func(s sample) float64 { return float64(s.sent) / 1000 }
	for i, way := range ways {
		s := r.samples[i]
		fmt.Fprintf(w, "| %s | %.1f s | %.1f s | %.0f MiB | %.0f kB |\n", way.name, median(s, seconds), median(s, processor), median(s, mebibytes), median(s, kilobytes))
	}
	for _, pair := range [][2]int{{0, 1}, {2, 4}, {3, 4}} {
		ours, other := pair[0], pair[1]
		if other >= len(ways) { // colmena isn't installed
			continue
		}
		ratio := func(figure func(sample) float64) float64 {
			return median(r.samples[ours], figure) / median(r.samples[other], figure)
		}
		fmt.Fprintf(w, "| %s ÷ %s | %.2f | %.2f | %.2f | |\n", ways[ours].name, ways[other].name, ratio(seconds), ratio(processor), ratio(mebibytes))
	}
	fmt.Fprintf(w, "\nThe flake's own source has %.1f kB.\n", float64(source)/1000)
}
