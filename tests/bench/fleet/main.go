// Fleet measures runs over many hosts: how long they take, and what they cost the
// deployer in CPU time, memory and processes.
//
// The hosts are on the same machine as the deployer, so that its cores do their work,
// too: what one host costs bounds what many can take side by side.
package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/tests/bench/stage"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

func main() { stage.Main("bench-fleet", run) }

func run(ctx context.Context) error {
	var b bench
	flag.StringVar(&b.suite, "suite", rig.DefaultSuite(), "Debian release of all hosts")
	flag.IntVar(&b.hosts, "hosts", 20, "how many hosts")
	flag.IntVar(&b.parallel, "p", 0, "how many nodes at once; 0 means all")
	flag.DurationVar(&b.roundTrip, "rtt", 0, "round trip between the deployer and each host")
	flag.IntVar(&b.mbit, "mbit", 0, "speed of each host's link in Mbit/s; 0 means no limit")
	flag.IntVar(&b.mib, "mib", 0, "how much a deploy changes, in MiB unpacked")
	flag.StringVar(&b.other, "other", "", "other binaries of the program, separated by commas, to compare their deploys")
	flag.IntVar(&b.rounds, "rounds", 1, "how often each binary deploys")
	flag.StringVar(&b.options, "options", "--settle-time 0s", "options of each deploy")
	flag.BoolVar(&b.loop, "loop", false, "measure also a loop of runs over one node each")
	flag.DurationVar(&b.sleep, "sleep", 0, "first compare 10 hosts with all, which evaluate their own systems by sleeping for this long")
	flag.StringVar(&b.only, "only", "", "measure only the runs whose names contain this, such as deploy")
	flag.BoolVar(&b.team, "team", false, "instead, measure a limit of replicas and the commands for an incident; -rounds repeats those that only read")
	flag.Parse()
	if min(b.hosts, b.rounds) < 1 || min(b.parallel, b.mbit, b.mib) < 0 || min(b.roundTrip, b.sleep) < 0 || flag.NArg() > 0 {
		return errors.New("-hosts and -rounds are at least 1, no other number is below 0, and there are no other arguments")
	}
	if b.parallel == 0 {
		b.parallel = b.hosts
	}
	on := stage.Stage{Suite: b.suite, Flake: fmt.Sprintf(flakeText, b.mib<<20, b.hosts, b.rounds*len(b.programs())), First: "one"}
	for i := range b.hosts {
		on.Targets = append(on.Targets, rigworld.Target(fmt.Sprintf("h%d", i), 22))
	}
	return on.Use(ctx, func(r *rig.Rig) error {
		b.rig = r
		defer b.close()
		if err := b.lead(ctx); err != nil {
			return err
		}
		if b.sleep > 0 {
			if err := b.measureEvaluation(ctx); err != nil {
				return err
			}
		}
		return b.measure(ctx)
	})
}

// bench is a rig of hosts that all run and boot the system first.
type bench struct {
	suite           string
	hosts, parallel int
	rounds          int
	roundTrip       time.Duration
	mbit, mib       int
	other, options  string
	loop, team      bool
	sleep           time.Duration
	only            string

	rig    *rig.Rig
	link   *rig.DelayedLink
	relays []*rig.Relay
	// env leads the nodes to the relays; empty without any.
	env string
}

// flakeText has the nodes of all systems. The numbers are the bytes that the later ones bring, of which
// two fifths remain compressed, as of real systems, how many nodes there are, and how many deploys.
const flakeText = `{ outputs = { self }:
  let
    toplevels = import ./toplevels { };
    size = %d;
    nodes = system: builtins.genList (i: { name = "h${toString i}"; host = "h${toString i}"; toplevel = toplevels.mkToplevel system; }) %d;
    changed = name: nodes { inherit name; payload = if size == 0 then { } else { incompressible = size * 2 / 5; compressible = size * 3 / 5; }; };
    edit = import ./edit.nix;
    sleep = name: import (derivation {
      name = "sleep-${name}-${edit.mark}"; system = (toplevels.mkToplevel { inherit name; }).system; builder = "/bin/sh";
      args = [ "-c" "/usr/bin/sleep ${edit.seconds}; echo null >$out" ];
    });
    sleepy = map (n: n // { deploy.buildOnTarget = true; toplevel = builtins.seq (sleep n.name) n.toplevel; }) (changed edit.mark);
    team = map (n: n // { tags = [ "web" ]; }) (changed (import ./version.nix));
  in { inherit sleepy team; one = toplevels.mkToplevel { name = "first"; }; first = nodes { name = "first"; }; second = changed "second"; }
    // builtins.listToAttrs (builtins.genList (i: rec { name = "deploy${toString i}"; value = changed name; }) %d);
}
`

// lead has the nodes reached over links of the wanted round trip and speed.
func (b *bench) lead(ctx context.Context) error {
	if b.roundTrip == 0 && b.mbit == 0 {
		return nil
	}
	type node struct {
		Host    string   `json:"host"`
		Options []string `json:"options"`
	}
	link, err := b.rig.Delay(ctx, b.roundTrip)
	if err != nil {
		return err
	}
	b.link = link
	nodes := map[string]node{}
	for _, h := range b.rig.Targets {
		relay, err := link.Relay(ctx, h, 22, rig.LinkSpec{BytesPerSecond: b.mbit * 1e6 / 8})
		if err != nil {
			return err
		}
		b.relays = append(b.relays, relay)
		nodes[h.Name] = node{relay.Addr, []string{fmt.Sprintf("Port=%d", relay.Port)}}
	}
	text, err := json.Marshal(map[string]any{"nodes": nodes})
	b.env = "DEPLOY_SSH_NODES=" + string(text)
	return err
}

// close closes the relays and their link.
func (b *bench) close() {
	for _, relay := range b.relays {
		_ = relay.Close()
	}
	if b.link != nil {
		_ = b.link.Close()
	}
}

// measure prints the table.
func (b *bench) measure(ctx context.Context) error {
	fmt.Printf("%s, %d hosts, round trip %v, links of %d Mbit/s (0: no limit), changes of %d MiB\n\n", b.suite, b.hosts, b.roundTrip, b.mbit, b.mib)
	fmt.Println("| run | seconds | CPU deployer | CPU hosts | peak memory | processes |\n|---|---|---|---|---|---|")
	if b.team {
		return b.measureTeam(ctx)
	}
	program := "deploy-ssh --json " + b.options + " "
	many := fmt.Sprintf("-p %d", b.parallel)
	cases := []struct {
		name, command string
		nodes         int
		verdict       string
	}{
		{"no-op of one", program + ".#first --on h0", 1, "unchanged"},
		{"no-op of all, one after the other", program + ".#first", b.hosts, "unchanged"},
		{"no-op of all, " + many, program + many + " .#first", b.hosts, "unchanged"},
		{"plan of all", "deploy-ssh plan --json .#second", b.hosts, ""},
	}
	if b.loop {
		each := fmt.Sprintf("sh -c 'for i in $(seq 0 %d); do %s .#first --on h$i || exit; done'", b.hosts-1, program)
		cases = append(cases[:1:1], cases...)
		cases[1].name, cases[1].command, cases[1].nodes = "no-op of all, a run for each", each, b.hosts
	}
	for _, c := range cases {
		if !strings.Contains(c.name, b.only) {
			continue
		}
		// The first time warms the evaluation up.
		if _, err := b.once(ctx, c.command, c.nodes, c.verdict, often); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		s, err := b.once(ctx, c.command, c.nodes, c.verdict, often)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		s.print(c.name)
	}
	if name := "deploy of all, " + many; strings.Contains(name, b.only) {
		return b.measureDeploys(ctx, name)
	}
	return nil
}

// sample is one run.
type sample struct {
	seconds   float64
	cpu       float64 // seconds, of all processes of the run on the deployer
	hosts     float64 // seconds, of all that the hosts did meanwhile
	peak      int64   // bytes, of all of the deployer's at one time, what they share counted once
	processes int     // the most at one time
	programs  string  // their parts of the peak
}

func (s sample) print(name string) {
	fmt.Printf("| %s | %.2f | %.1f s | %.1f s | %d MiB (%s) | %d |\n", name, s.seconds, s.cpu, s.hosts, s.peak>>20, s.programs, s.processes)
}

// often is the usual pause between two readings of the memory. With many processes, they slow the run down.
const often = 200 * time.Millisecond

//go:embed measured.sh
var measured string

// once runs a command on the deployer. It must end well, and each of so many nodes with
// the verdict, if one is given.
func (b *bench) once(ctx context.Context, command string, nodes int, verdict string, pause time.Duration) (sample, error) {
	d := b.rig.Deployer
	before, err := b.hostsCPU(ctx)
	if err != nil {
		return sample{}, err
	}
	out, err := d.Run(ctx, rig.Cmd{Args: []string{"bash", "-c", measured, "measured", command, fmt.Sprint(pause.Seconds())}, Dir: rigworld.Flake, Env: []string{b.env}})
	if err != nil {
		return sample{}, err
	}
	figures, programs, _ := strings.Cut(strings.TrimSpace(out.Stdout), "\n")
	fields := strings.Fields(figures)
	if len(fields) != 6 || fields[0] != "0" {
		said, _ := d.ReadFile(ctx, "/root/bench.err")
		return sample{}, fmt.Errorf("%s%s%s", out.Stdout, out.Stderr, said)
	}
	var numbers []float64
	for _, field := range fields[1:] {
		n, err := strconv.ParseFloat(field, 64)
		if err != nil {
			return sample{}, fmt.Errorf("measuring said %q: %w", out.Stdout, err)
		}
		numbers = append(numbers, n)
	}
	records, err := d.ReadFile(ctx, "/root/bench.out")
	if err != nil {
		return sample{}, err
	}
	if err := check(records, nodes, verdict); err != nil {
		return sample{}, err
	}
	after, err := b.hostsCPU(ctx)
	if err != nil {
		return sample{}, err
	}
	return sample{seconds: numbers[0], cpu: numbers[1] + numbers[2], hosts: after - before, peak: int64(numbers[3]) << 10, processes: int(numbers[4]), programs: programs}, nil
}

// hostsCPU is the CPU time of everything on all hosts since their boot, in seconds.
func (b *bench) hostsCPU(ctx context.Context) (float64, error) {
	sum := 0.0
	for _, h := range b.rig.Targets {
		out, err := h.Sh(ctx, "sed -n 's/^usage_usec //p' /sys/fs/cgroup/cpu.stat")
		if err != nil {
			return 0, err
		}
		n, err := strconv.ParseFloat(strings.TrimSpace(out), 64)
		if err != nil {
			return 0, fmt.Errorf("CPU time of %s: %w", h.Name, err)
		}
		sum += n / 1e6
	}
	return sum, nil
}

// check counts the verdicts in the records of a run.
func check(records []byte, nodes int, verdict string) error {
	n := 0
	for line := range strings.Lines(string(records)) {
		var r report.Record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			return err
		}
		switch {
		case r.Result != nil && string(r.Result.Verdict) != verdict && verdict != "":
			return fmt.Errorf("%s is %s: %s", r.Result.Node, r.Result.Verdict, r.Result.Reason.Whole())
		case r.Planned != nil && r.Planned.Wanted == "":
			return fmt.Errorf("%s has no system: %s", r.Planned.Node, r.Planned.Reason.Whole())
		case r.Result != nil, r.Planned != nil:
			n++
		}
	}
	if n != nodes {
		return fmt.Errorf("%d nodes have a result, want %d", n, nodes)
	}
	return nil
}
