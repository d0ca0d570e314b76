// Evaluate measures how long the systems of a node map take to evaluate, and how much memory that
// needs: by deploy-ssh, and by one `nix eval` for all of them. It builds nothing and contacts no host.
//
//	go run ./tests/bench/evaluate -nodes 1,4,12 /etc/nixos#nodes
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/nix"
)

func main() {
	counts := flag.String("nodes", "1,4,12", "how many of the map's first nodes to evaluate, in turn")
	rounds := flag.Int("rounds", 3, "how often each is measured; the median counts")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, flag.Arg(0), *counts, *rounds); err != nil {
		fmt.Fprintln(os.Stderr, "bench-eval:", err)
		stop()
		os.Exit(1)
	}
}

// way evaluates some nodes.
type way struct {
	name    string
	command func(names []string) []string
}

func run(ctx context.Context, ref, counts string, rounds int) error {
	if !strings.Contains(ref, "#") {
		return errors.New("name your node map, such as /etc/nixos#nodes")
	}
	local := child.Local{Env: os.Environ()}
	m, err := flake.Evaluator{Runner: local}.Evaluate(ctx, flake.Request{Ref: ref, SettingsOnly: true})
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "bench-eval-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	program := filepath.Join(dir, "deploy-ssh")
	if _, err := local.Run(ctx, child.Command{Name: "go", Args: []string{"build", "-o", program, "./cmd/deploy-ssh"}}); err != nil {
		return err
	}
	ways := []way{
		{"one `nix eval`", func(names []string) []string {
			return slices.Concat([]string{"nix", "eval", "--json"}, evaluation.Features, []string{"--apply", together(names), ref})
		}},
		{"deploy-ssh", func(names []string) []string {
			return slices.Concat([]string{program, "check", "--no-eval-cache", ref}, names)
		}},
	}
	fmt.Println("| systems | way | seconds | processor seconds | largest process |\n|---|---|---|---|---|")
	for _, text := range strings.Split(counts, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > len(m.Nodes) {
			return fmt.Errorf("-nodes %s: the map has %d nodes", text, len(m.Nodes))
		}
		var names []string
		for _, node := range m.Nodes[:n] {
			names = append(names, node.Name)
		}
		results := make([][]cost, len(ways))
		for range rounds {
			for i, w := range ways {
				c, err := measure(ctx, local, w.command(names))
				if err != nil {
					return fmt.Errorf("%s, %d systems: %w", w.name, n, err)
				}
				results[i] = append(results[i], c)
			}
		}
		for i, w := range ways {
			slices.SortFunc(results[i], func(a, b cost) int { return int(a.wall - b.wall) })
			c := results[i][rounds/2]
			fmt.Printf("| %d | %s | %.1f | %.1f | %d MiB |\n", n, w.name, c.wall.Seconds(), c.processor.Seconds(), c.memory>>20)
		}
	}
	return nil
}

// together is the text for --apply that evaluates all systems in one process.
func together(names []string) string {
	list, _ := json.Marshal(names)
	return fmt.Sprintf("value: let read = (%s) { definitions = builtins.fromJSON %s; } value; in builtins.map (name: read.systems.${name}) (builtins.fromJSON %s)",
		nix.Contract, nixString(schema.Fields()), nixString(string(list)))
}

func nixString(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "\n", `\n`).Replace(text) + `"`
}

// cost is what a command and its children needed.
type cost struct {
	wall, processor time.Duration
	// memory is the most that one process had.
	memory int64
}

func measure(ctx context.Context, local child.Local, command []string) (cost, error) {
	var stderr child.Tail
	stderr.Limit = 4000
	began := time.Now()
	cmd, err := local.Start(ctx, child.Command{Name: command[0], Args: command[1:], Stderr: &stderr})
	if err != nil {
		return cost{}, err
	}
	if err := cmd.Wait(); err != nil {
		return cost{}, fmt.Errorf("%w: %s", err, stderr.Text())
	}
	state := cmd.ProcessState
	usage := state.SysUsage().(*syscall.Rusage)
	return cost{time.Since(began), state.UserTime() + state.SystemTime(), usage.Maxrss << 10}, nil
}
