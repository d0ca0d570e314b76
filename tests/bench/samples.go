package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/trial"
)

// sample is one copy.
type sample struct {
	Suite      string
	Paths, MiB int
	Link, Case string
	Way        string
	Round      int
	NAR        int64 // bytes of the closure, unpacked

	trial.Result
}

// slow is from how many seconds on a way is measured once only.
const slow = 30

// measured reports whether there is a sample, or need not be one.
func (b *bench) measured(key sample) bool {
	return slices.ContainsFunc(b.samples, func(s sample) bool {
		once := s.Round == 0 && (s.Seconds > slow || s.Failed != "")
		return s.same(key) && s.Way == key.Way && (s.Round == key.Round || once)
	})
}

// same reports whether both are of one table.
func (s sample) same(o sample) bool {
	return s.Suite == o.Suite && s.Paths == o.Paths && s.MiB == o.MiB && s.Link == o.Link && s.Case == o.Case
}

func readSamples(file string) ([]sample, error) {
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var all []sample
	for lines := bufio.NewScanner(f); lines.Scan(); {
		var s sample
		if err := json.Unmarshal(lines.Bytes(), &s); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		all = append(all, s)
	}
	return all, nil
}

func (b *bench) keep(s sample) error {
	b.samples = append(b.samples, s)
	line, err := json.Marshal(s)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(b.file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(append(line, '\n'))
	return errors.Join(err, f.Close())
}

// table prints the median of each way, and how long deploy-ssh took against it.
func (b *bench) table(w io.Writer, link, name string) {
	byWay := map[string][]trial.Result{}
	var order []string
	var load float64
	var nar int64
	for _, s := range b.samples {
		if !s.same(sample{Suite: b.suite, Paths: b.paths, MiB: b.mib, Link: link, Case: name}) {
			continue
		}
		if byWay[s.Way] == nil {
			order = append(order, s.Way)
		}
		byWay[s.Way] = append(byWay[s.Way], s.Result)
		load, nar = max(load, s.Load), s.NAR
	}
	if order == nil {
		return
	}
	ours := trial.Median(byWay["deploy-ssh zstd"])
	slices.SortStableFunc(order, func(a, b string) int {
		return cmp.Compare(strings.Index(a, "deploy-ssh")*-1, strings.Index(b, "deploy-ssh")*-1)
	})
	fmt.Fprintf(w, "### %s, %s\n\nNAR bytes of the closure: %d. Load of the machine: up to %.1f.\n\n", link, name, nar, load)
	fmt.Fprintln(w, "| way | seconds | deploy-ssh takes | bytes sent | of the NAR bytes | CPU deployer | CPU host | peak memory | Nix on the host | runs |\n|---|---|---|---|---|---|---|---|---|---|")
	for _, name := range order {
		s := trial.Median(byWay[name])
		if s.Failed != "" {
			fmt.Fprintf(w, "| %s | %s | | | | | | | | %d |\n", name, s.Failed, len(byWay[name]))
			continue
		}
		onHost := "—"
		if s.HostPeak > 0 {
			onHost = fmt.Sprintf("%d MB", s.HostPeak/1e6)
		}
		ratio := "—"
		if ours.Seconds > 0 {
			ratio = fmt.Sprintf("%.2f", ours.Seconds/s.Seconds)
		}
		fmt.Fprintf(w, "| %s | %.2f | %s | %d | %.3f | %.1f s | %.1f s | %d MiB | %s | %d |\n",
			name, s.Seconds, ratio, s.Wire, float64(s.Wire)/float64(nar), s.DeployerCPU, s.HostCPU, s.Peak>>20, onHost, len(byWay[name]))
	}
	fmt.Fprintln(w)
}
