package question

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime/metrics"
	"syscall"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/match"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

const (
	// compareFlag makes this program a process that compares one value.
	compareFlag = "--compare-a-fact"
	// compareTime and compareMemory are what that process may use. An honest answer of a megabyte takes less than a fifth of each.
	compareTime, compareMemory = 5 * time.Second, 256_000_000
	// compareWait bounds the wait for its turn and its end on a busy deployer.
	compareWait = 10 * time.Minute
)

// comparing has an element for each such process, so that their memory doesn't add up over the hosts.
var comparing = make(chan struct{}, 4)

// comparison is what that process reads, and compared what it prints.
type (
	comparison struct {
		Pattern *match.Pattern
		Value   []byte
	}
	compared struct {
		Differs []match.Difference
		Error   string
	}
)

// Not in main, so that tests of other packages can be that process, too.
func init() {
	if len(os.Args) == 2 && os.Args[1] == compareFlag {
		if err := json.NewEncoder(os.Stdout).Encode(compareWithinLimits()); err != nil {
			os.Exit(1)
		}
		os.Exit(0)
	}
}

// compare is [match.Pattern.Differs] for a value of a host. Nothing can stop the library, and a small value can keep it busy
// for hours. So a process of its own compares each value that may be expensive.
func compare(ctx context.Context, pattern *match.Pattern, value json.RawMessage) ([]match.Difference, error) {
	if pattern.Cheap(value) {
		return pattern.Differs(value)
	}
	answer, err := compareApart(ctx, comparison{pattern, value})
	switch {
	case err != nil:
		return nil, fmt.Errorf("comparing its answer: %w", err)
	case answer.Error != "":
		return nil, errors.New(answer.Error)
	}
	return answer.Differs, nil
}

func compareApart(ctx context.Context, c comparison) (answer compared, err error) {
	input, err := json.Marshal(c)
	if err != nil {
		return answer, err
	}
	program, err := thisProgram()
	if err != nil {
		return answer, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, compareWait, fmt.Errorf("not done within %v", compareWait))
	defer cancel()
	select {
	case comparing <- struct{}{}:
		defer func() { <-comparing }()
	case <-ctx.Done():
		return answer, context.Cause(ctx)
	}
	result, err := child.Local{}.Run(ctx, child.Command{Name: program, Args: []string{compareFlag}, Stdin: bytes.NewReader(input), Subject: "deploy-ssh", Sealed: true})
	if err == nil {
		err = json.Unmarshal(result.Stdout, &answer)
	}
	return answer, err
}

// thisProgram returns a path that starts this program. On Linux it also works if the file was removed or replaced during the run.
func thisProgram() (string, error) {
	const running = "/proc/self/exe"
	if _, err := os.Stat(running); err == nil {
		return running, nil
	}
	return os.Executable()
}

// compareWithinLimits returns when the comparison has ended or has used too much. The end of the process stops it then.
func compareWithinLimits() compared {
	done := make(chan compared, 1)
	go func() {
		var c comparison
		var answer compared
		err := json.NewDecoder(os.Stdin).Decode(&c)
		if err == nil {
			answer.Differs, err = c.Pattern.Differs(c.Value)
		}
		if err != nil {
			answer.Error = err.Error()
		}
		done <- answer
	}()
	for {
		select {
		case answer := <-done:
			return answer
		case <-time.After(10 * time.Millisecond):
			if limit := exceeded(); limit != "" {
				return compared{Error: "comparing its answer takes more than " + limit + "; have it print less, or write a simpler schema"}
			}
		}
	}
}

// exceeded names a limit that this process has passed. Processor time doesn't depend on how busy the deployer is.
func exceeded() string {
	memory := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
	if metrics.Read(memory); memory[0].Value.Uint64() > compareMemory {
		return bytesize.Text(compareMemory) + " of memory"
	}
	var used syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &used) == nil && time.Duration(used.Utime.Nano()) > compareTime {
		return compareTime.String() + " of processor time"
	}
	return ""
}
