// Package question finds out what steps want to know: whether a check holds, and the value of a fact.
//
// It asks a host everything in one exchange, each distinct question once. What has no whole answer is
// an error, never "nothing to do".
package question

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// Host runs scripts on a host, as root; see [remote.Runner].
type Host interface {
	Run(context.Context, remote.Script) error
}

// Asker asks about one node.
type Asker struct {
	Node nodemap.Node
	Host Host
	// Local is the deployer, with the operator's environment.
	Local child.Local
	// OldSystem is what the host ran when it was probed.
	OldSystem string
	// Withholds keeps the words of commands out of the answers.
	Withholds bool
	// Shows has the host mask its secrets in all answers, because they are shown and not compared.
	Shows bool
}

// ErrNotCopied is in the error of an answer that needs a store path which the host doesn't have. The copy
// may bring it.
var ErrNotCopied = errors.New("its program is not on the host yet")

// Ask answers checks, in their order. The error is that of the connection; a check's own is in its answer.
func (a *Asker) Ask(ctx context.Context, checks []nodemap.Check) ([]steps.Answer, error) {
	answers := make([]steps.Answer, len(checks))
	var asked []int
	var probes []probe
	judges := make([]judge, len(checks))
	for i, check := range checks {
		p, judge, err := a.question(ctx, check)
		if err == nil {
			err = p.valid()
		}
		if err != nil {
			answers[i].Err = fmt.Errorf("%s: %w", steps.DescribeCheck(check), err)
			continue
		}
		judges[i], asked, probes = judge, append(asked, i), append(probes, p)
	}
	all, err := a.ask(ctx, probes)
	if err != nil {
		return nil, err
	}
	for n, i := range asked {
		ran, lacksProgram := all[n].ran(), all[n].lacksProgram()
		if a.Withholds {
			all[n].words = message.Withheld
		}
		answers[i] = judges[i](all[n])
		if err := answers[i].Err; err != nil {
			answers[i] = steps.Answer{Err: fmt.Errorf("%s: %w", steps.DescribeCheck(checks[i]), err), Ran: ran, LacksProgram: lacksProgram}
		}
	}
	return answers, ctx.Err()
}

// Await asks until the check holds or the time has passed, and returns the last answer. It asks once at
// least, and the last question may take its own time. progress, if not nil, gets what it still sees.
func (a *Asker) Await(ctx context.Context, check nodemap.Check, within time.Duration, progress func(saw string)) (steps.Answer, error) {
	end := time.Now().Add(within)
	for pause := 250 * time.Millisecond; ; pause = min(2*pause, 2*time.Second) {
		answers, err := a.Ask(ctx, []nodemap.Check{check})
		if err != nil {
			return steps.Answer{}, err
		}
		answer := answers[0]
		left := time.Until(end)
		if answer.Holds || left <= 0 {
			return answer, nil
		}
		if progress != nil {
			if answer.Err != nil {
				progress(answer.Err.Error())
			} else {
				progress(answer.Saw)
			}
		}
		if !wait.For(ctx, min(pause, left)) {
			return answer, ctx.Err()
		}
	}
}
