package main

import (
	"context"
	_ "embed"
	"encoding/base64"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evalcache"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

//go:embed census.sh
var censusScript string

// secretWord is in every secret.
const secretWord = "quince-walrus-tangerine-obelisk"

// secretPatterns find it as text, and at any offset of base64.
func secretPatterns() []string {
	patterns := []string{secretWord}
	for i := range 3 {
		patterns = append(patterns, base64.StdEncoding.EncodeToString([]byte(secretWord[i:i+24])))
	}
	return patterns
}

// kinds are what census.sh counts.
var kinds = []string{"processes", "sockets", "units", "mounts", "files", "secrets", "memory"}

// thing is something on a machine. Its name has * in the place of numbers and ids.
type thing struct{ machine, kind, name string }

// census says how many of each thing there are; of memory, how many KiB.
type census map[thing]int

var (
	ids = regexp.MustCompile(`[0-9A-Za-z]*[0-9][0-9A-Za-z]*|[0-9a-f]{6,}`)
	// secretsBelong are the only files with a secret. The census must find them, or it would find no other.
	secretsBelong = []string{"/root/soak/password-*", "/run/deploy-ssh-secrets/password"}
)

// bounded are the files that the program keeps on purpose, with the most that there may be.
var bounded = map[string]int{
	"/root/.cache/deploy-ssh/evaluations/*":              evalcache.MaxEntries,
	"/root/.local/state/deploy-ssh/run-*.*-*.jsonl":      mostReports,
	"/root/.local/state/deploy-ssh/run-*.*-*.jsonl.part": mostReports,
	"/root/.local/state/deploy-ssh/run-*.*-*.logs":       mostReports,
	"/root/.local/state/deploy-ssh/run-*.*-*.logs/*.log": mostReports * groupSize,
	// A run that is interrupted during its evaluation leaves this one.
	"/root/.local/state/deploy-ssh/map-error.json": 1,
	// So does a deploy that ends without a report of its failure, one for each map.
	"/root/.local/state/deploy-ssh/attempt-*": mostReports,
	// One for each of the last three systems, and for the one that the host has booted.
	"/nix/var/deploy-ssh-origins/*-nixos-system-round-*-*.*.test-round-*": 4,
	// The containers and guests that ran before the last restart of services. The next restart overwrites it.
	"/run/deploy-ssh/restart.scopes": 1,
	// One empty file for each map that has declared the secret, and every round is a map of its own.
	"/run/deploy-ssh-secrets/.maps/password,*": math.MaxInt,
}

// mostReports has room for the runs that ran when the last one removed old reports.
const mostReports = history.MaxRuns + 10

// memorySlack is how many KiB a machine may gain: systemd and the journal keep freed memory.
const memorySlack = 4096

// takeCensus fails if a machine has nothing of an expected kind: then the script is blind.
func takeCensus(ctx context.Context, r *rig.Rig, expected []string) (census, error) {
	c := census{}
	for _, h := range r.Hosts() {
		out, err := h.Run(ctx, rig.Cmd{Args: []string{"bash", "-c", censusScript}, Stdin: strings.NewReader(strings.Join(secretPatterns(), "\n"))})
		if err != nil {
			return nil, err
		}
		for _, kind := range expected {
			if !strings.Contains("\n"+out.Stdout, "\n"+kind+" ") {
				return nil, fmt.Errorf("the census of %s has found no %s: %s", h.Name, kind, out.Stderr)
			}
		}
		for line := range strings.Lines(out.Stdout) {
			kind, name, _ := strings.Cut(strings.TrimSpace(line), " ")
			if kib, err := strconv.Atoi(name); kind == "memory" && err == nil {
				c[thing{h.Name, kind, "KiB"}] = kib
			} else {
				c[thing{h.Name, kind, ids.ReplaceAllString(name, "*")}]++
			}
		}
	}
	return c, nil
}

// peakMemory is the most KiB that the program had at its last step, in the first and in the second half of the deploys.
func peakMemory(ctx context.Context, r *rig.Rig) (early, late int, err error) {
	text, err := r.Deployer.ReadFile(ctx, "/root/soak/peaks")
	if err != nil {
		return 0, 0, err
	}
	var peaks []int
	for word := range strings.FieldsSeq(string(text)) {
		if kib, err := strconv.Atoi(word); err == nil {
			peaks = append(peaks, kib)
		}
	}
	if len(peaks) < 2 {
		return 0, 0, fmt.Errorf("the steps have not noted the program's memory: %q", text)
	}
	return slices.Max(peaks[:len(peaks)/2]), slices.Max(peaks[len(peaks)/2:]), nil
}

// settledCensus gives the last sessions two minutes to end. Our own relay holds the sockets of a frozen connection until
// TCP gives up, which takes more than one.
func settledCensus(ctx context.Context, r *rig.Rig, first census) (census, error) {
	c, err := takeCensus(ctx, r, kinds)
	for until := time.Now().Add(2 * time.Minute); err == nil && len(c.leaks(first)) > 0 && time.Now().Before(until); {
		pause(ctx, 20*time.Second)
		c, err = takeCensus(ctx, r, kinds)
	}
	return c, err
}

// leaks are the things of which a machine has more than at first, and secrets where none belong.
func (c census) leaks(first census) (leaks []string) {
	for t, n := range c {
		most := max(first[t], bounded[t.name])
		switch {
		case t.kind == "memory":
			most += memorySlack
		case t.kind == "secrets" && !slices.Contains(secretsBelong, t.name):
			most = 0
		}
		if n > most {
			leaks = append(leaks, fmt.Sprintf("%s: %s: %d on %s, at most %d", t.kind, t.name, n, t.machine, most))
		}
	}
	slices.Sort(leaks)
	return leaks
}

// strays are the secrets that not even a deploy that was cut off may leave. It may leave old and new ones in their folder.
func (c census) strays() []string {
	secrets := census{}
	for t, n := range c {
		if t.kind == "secrets" && !strings.HasPrefix(t.name, "/run/deploy-ssh-secrets/") {
			secrets[t] = n
		}
	}
	return secrets.leaks(secrets)
}

func (c census) print(out io.Writer, first census) {
	fmt.Fprint(out, "\n| before → after | deployer | all hosts |\n|---|---|---|\n")
	for _, kind := range kinds {
		fmt.Fprintf(out, "| %s | %d → %d | %d → %d |\n", strings.NewReplacer("memory", "memory, KiB", "secrets", "files with a secret").Replace(kind),
			first.sum(kind, true), c.sum(kind, true), first.sum(kind, false), c.sum(kind, false))
	}
}

func (c census) sum(kind string, deployer bool) (sum int) {
	for t, n := range c {
		if t.kind == kind && (t.machine == "deployer") == deployer {
			sum += n
		}
	}
	return sum
}
