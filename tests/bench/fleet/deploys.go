package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
)

// programs are this checkout's, and the files of the others.
func (b *bench) programs() []string {
	return append([]string{"deploy-ssh"}, strings.FieldsFunc(b.other, func(r rune) bool { return r == ',' })...)
}

// measureDeploys has each program deploy a new system in every round. They take turns at going first, because each deploy
// leaves the hosts with one more generation.
func (b *bench) measureDeploys(ctx context.Context, name string) error {
	programs := b.programs()
	commands := []string{programs[0]}
	for i, file := range programs[1:] {
		binary, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		command := fmt.Sprintf("/usr/local/bin/other%d", i)
		if err := b.rig.Deployer.WriteFile(ctx, command, binary, 0o755); err != nil {
			return err
		}
		commands = append(commands, command)
	}
	// Otherwise the first deploy alone would save the host keys, and read the hosts' programs from the disk.
	if _, err := b.once(ctx, "deploy-ssh --json .#first", b.hosts, "unchanged", often); err != nil {
		return err
	}

	samples := make([][]sample, len(programs))
	for deploy := range b.rounds * len(programs) {
		round := deploy / len(programs)
		i := (deploy + round) % len(programs)
		command := fmt.Sprintf("%s --json %s -p %d .#deploy%d", commands[i], b.options, b.parallel, deploy)
		s, err := b.once(ctx, command, b.hosts, "switched", often)
		if err != nil {
			return fmt.Errorf("%s: %w", programs[i], err)
		}
		s.print(name + ", " + programs[i])
		samples[i] = append(samples[i], s)
	}
	if b.rounds > 1 {
		for i, program := range programs {
			medians(samples[i]).print("medians of " + program)
		}
	}
	return nil
}

// medians takes the median of each figure by itself.
func medians(samples []sample) sample {
	median := func(figure func(sample) float64) float64 {
		var values []float64
		for _, s := range samples {
			values = append(values, figure(s))
		}
		slices.Sort(values)
		return values[len(values)/2]
	}
	return sample{
		seconds:   median(func(s sample) float64 { return s.seconds }),
		cpu:       median(func(s sample) float64 { return s.cpu }),
		hosts:     median(func(s sample) float64 { return s.hosts }),
		peak:      int64(median(func(s sample) float64 { return float64(s.peak) })),
		processes: int(median(func(s sample) float64 { return float64(s.processes) })),
		programs:  "all programs",
	}
}
