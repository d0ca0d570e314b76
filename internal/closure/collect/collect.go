// Package collect collects the garbage on a host, and measures what deleting generations would free.
package collect

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Host runs scripts.
type Host interface {
	Run(context.Context, remote.Script) error
}

// Sizes are in bytes. Available is the free space of the store's file system afterwards.
type Sizes struct {
	Store, Available int64
}

// Collector works on one host.
type Collector struct {
	Host Host
	// Limit bounds each look at the store, and each collection.
	Limit time.Duration
}

// MeasureGarbage says what [Collector.Collect] would free now.
func (c Collector) MeasureGarbage(ctx context.Context) (Sizes, error) {
	return c.run(ctx, "looking for garbage", "measure_garbage", "store", shell.Vars{})
}

// MeasureGenerations says how much more would be freed without these generations.
func (c Collector) MeasureGenerations(ctx context.Context, numbers []int) (Sizes, error) {
	return c.run(ctx, "measuring the old generations", "measure_generations", "store", shell.Vars{"generations": list(numbers)})
}

// Collect collects the garbage.
func (c Collector) Collect(ctx context.Context) (Sizes, error) {
	return c.run(ctx, "collecting garbage", "collect_garbage", "collected", shell.Vars{})
}

func list(numbers []int) string { return strings.Trim(fmt.Sprint(numbers), "[]") }

func script(function string, vars shell.Vars) string {
	return Scripts.Program("collect.sh", vars).Call("answer", function).String()
}

// run calls a function of collect.sh, whose answer must have a line with the name last.
func (c Collector) run(ctx context.Context, doing, function, last string, vars shell.Vars) (Sizes, error) {
	var answer strings.Builder
	err := c.Host.Run(ctx, remote.Script{Doing: doing, Text: script(function, vars), Output: &answer, Timeout: c.Limit, Attended: true})
	if err != nil {
		return Sizes{}, err
	}
	sizes, err := parse(answer.String(), last)
	if err != nil {
		return sizes, fmt.Errorf("%s: %w", doing, err)
	}
	return sizes, nil
}

func parse(answer, last string) (Sizes, error) {
	values := map[string]int64{}
	for line := range strings.Lines(answer) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		value, err := strconv.ParseInt(text, 10, 64)
		if name == "collected" {
			value, err = parseFreed(text)
		}
		if err != nil {
			return Sizes{}, message.Unexpected(fmt.Errorf("unexpected answer %q", strings.TrimSpace(line)))
		}
		values[name] = value
	}
	if _, complete := values[last]; !complete {
		return Sizes{}, fmt.Errorf("the answer lacks the line %q", last)
	}
	return Sizes{Store: values["store"] + values["collected"], Available: values["available"]}, nil
}

// freed ends the output of nix-store --gc. Older versions always count in MiB.
var freed = regexp.MustCompile(`store paths deleted, +([0-9.]+) ([KMGT]?)i?B freed$`)

func parseFreed(line string) (int64, error) {
	found := freed.FindStringSubmatch(line)
	if found == nil {
		return 0, strconv.ErrSyntax
	}
	number, err := strconv.ParseFloat(found[1], 64)
	if found[2] != "" {
		number *= float64(int64(1024) << (10 * strings.Index("KMGT", found[2])))
	}
	return int64(number), err
}
