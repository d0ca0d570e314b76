// Edit measures what people wait for: the whole command after an edit, with evaluation and build. It deploys to your own
// hosts, by deploy-ssh and by other tools in turns, and prints medians, spreads and ratios. See docs/benchmarks.md.
// To add a round trip, it needs root, and either netem in the kernel or the Debian packages vde-switch and vde-wirefilter.
//
//	go run ./tests/bench/edit -module /etc/nixos/bench.nix /etc/nixos#web root@web.example.org
//	go run ./tests/bench/edit -module /etc/nixos/bench.nix -hive /etc/nixos
//	go run ./tests/bench/edit -module /etc/nixos/bench.nix -build /etc/nixos nixer@big
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/stage"
)

func main() { stage.Main("bench-edit", run) }

func run(ctx context.Context) (err error) {
	b := bench{text: plainModule, proof: activated, sent: func() int64 { return 0 }}
	flag.StringVar(&b.module, "module", "", "a NixOS module that the systems import and git tracks; it is overwritten, and restored at the end")
	flag.StringVar(&b.program, "program", "deploy-ssh", "the program to measure")
	flag.StringVar(&b.other, "other", "", "another build of the program, to compare with on one host or on a hive")
	methods := flag.String("methods", "no-reexec,rebuild,bare", "the other methods to compare with on one host")
	flag.IntVar(&b.rounds, "rounds", 5, "how often each command runs; the median counts")
	hive := flag.String("hive", "", "a flake with a colmena hive: deploy a change of all its nodes, of one and of none, beside colmena")
	fleet := flag.String("build", "", "a flake with the outputs fleet and colmenaHive: only evaluate and build all systems, here and on a build host")
	trips := map[change]*string{
		file:    flag.String("file", "0s,50ms,100ms", "round trips to add for a changed file"),
		service: flag.String("service", "0s,50ms", "round trips to add for a changed service"),
		nothing: flag.String("nothing", "0s", "round trips to add without a change"),
	}
	flag.Parse()
	b.methods = strings.FieldsFunc(*methods, func(r rune) bool { return r == ',' })
	flake, name, _ := strings.Cut(flag.Arg(0), "#")
	fits := name != "" && flag.NArg() == 2
	switch {
	case *hive != "":
		fits = flag.NArg() == 0 && *fleet == ""
	case *fleet != "":
		fits = flag.NArg() == 1
	}
	if b.module == "" || b.rounds < 1 || !fits {
		return errors.New("usage: -module FILE, and then FLAKE#NAME [USER@]HOST, or -hive FLAKE, or -build FLAKE [USER@]BUILDHOST")
	}
	var cases []benchCase
	for _, c := range []change{file, service, nothing} {
		more, err := casesOf(c, *trips[c])
		if err != nil {
			return err
		}
		cases = append(cases, more...)
	}
	original, err := os.ReadFile(b.module)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.WriteFile(b.module, original, 0o600)) }()
	if *fleet != "" {
		return b.buildFleet(ctx, *fleet, flag.Arg(0))
	}
	defer fmt.Fprintf(os.Stderr, "the next deploy removes /etc/%s and %[1]s.service from the hosts\n", marked)
	if *hive != "" {
		return b.wholeHive(ctx, *hive)
	}
	return b.oneHost(ctx, flake, name, flag.Arg(1), cases)
}

// change is what an edit changes.
type change string

const (
	file    change = "a file"
	service change = "a service"
	nothing change = "nothing"
	// firstHost is a service on only one node of a hive.
	firstHost change = "a service on one host"
)

// benchCase is a row of the table.
type benchCase struct {
	change change
	trip   time.Duration
}

// casesOf reads round trips that commas separate.
func casesOf(c change, trips string) (cases []benchCase, err error) {
	for text := range strings.FieldsFuncSeq(trips, func(r rune) bool { return r == ',' }) {
		trip, err := time.ParseDuration(text)
		if err != nil || trip < 0 {
			return nil, fmt.Errorf("the round trip %q: want a time such as 50ms", text)
		}
		cases = append(cases, benchCase{c, trip})
	}
	return cases, nil
}
