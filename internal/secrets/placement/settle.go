package placement

import (
	"context"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/restarts"
)

// Settling is what [Set.Settle] must know.
type Settling struct {
	restarts.Request
	// Toplevel is the system that the host is on its way to.
	Toplevel string
	// Time is how long a service must run that says nothing about itself.
	Time time.Duration
	// Compares has the reading describe all units that don't run.
	Compares bool
	// Unsupplied are the units that need a secret which stays missing.
	Unsupplied []string
	// Timer, if not empty, is the script that starts a rollback timer before the first restart.
	Timer string
	// UsersOf, if not nil, returns the services of the running system that name one of these paths.
	UsersOf func(ctx context.Context, files []string) ([]string, error)
}

// Settle gives late secrets their owners, which the activation has created, and restarts units that use a changed secret, if they
// run or have failed, and have not started since the secret changed. It knows that from the host, so it can be called again after
// an interrupted deploy. Then it waits until services are steady, and reads the host.
//
// It updates how for another try, in case a restart cuts the connection.
func (s *Set) Settle(ctx context.Context, h Host, how *Settling) (verdict.Renewed, error) {
	request := how.Request
	request.Steady = how.Steady && how.Time > 0
	how.Steady = false
	facts, err := s.gather(ctx, h, how)
	if err != nil {
		return verdict.Renewed{}, err
	}
	plan, err := restarts.Decide(facts, request)
	if err != nil {
		return verdict.Renewed{}, message.Unexpected(err)
	}
	how.Unanswered = append(how.Unanswered, plan.Seen()...)
	return s.carryOut(ctx, h, plan, how)
}

// gather asks the host once, and again if services name a secret that it has lacked, and it has not described those.
// It also asks again if finding them has taken so long that a job may have started meanwhile.
func (s *Set) gather(ctx context.Context, h Host, how *Settling) (restarts.Facts, error) {
	facts, err := s.survey(ctx, h, how.Units(), nil)
	if err != nil || len(facts.FilledIn) == 0 || how.UsersOf == nil {
		return facts, err
	}
	surveyed := time.Now()
	users, err := how.UsersOf(ctx, facts.FilledIn)
	if err != nil {
		return facts, err
	}
	if facts.Describes(users) && time.Since(surveyed) < 2*time.Second {
		facts.Supplied = users
		return facts, nil
	}
	return s.survey(ctx, h, how.Units(), users)
}

func (s *Set) survey(ctx context.Context, h Host, requested, supplied []string) (restarts.Facts, error) {
	vars := s.settleVars()
	vars["requested"] = strings.Join(requested, " ")
	vars["supplied"] = strings.Join(supplied, " ")
	var out strings.Builder
	script := remote.Script{Doing: "looking for what uses the changed secrets", Text: s.script("survey.sh", vars, h), Output: &out, Timeout: settleTimeout}
	if err := s.run(ctx, h, script); err != nil {
		return restarts.Facts{}, err
	}
	facts, err := restarts.ParseFacts(out.String())
	return facts, message.Unexpected(err)
}

// settleTimeout leaves time for a thousand units on a busy host.
const settleTimeout = 10 * time.Minute

func (s *Set) carryOut(ctx context.Context, h Host, plan restarts.Plan, how *Settling) (verdict.Renewed, error) {
	var out strings.Builder
	script := remote.Script{Doing: "restarting what uses the changed secrets", Text: s.settleScript(h, plan, how), Output: &out, Timeout: settleTimeout}
	if err := s.run(ctx, h, script); err != nil {
		return verdict.Renewed{}, err
	}
	aftermath, reading := restarts.ParseAftermath(out.String())
	renewed := plan.Outcome(aftermath)
	var err error
	renewed.After, err = host.Parse([]byte(reading))
	return renewed, message.Unexpected(err)
}

func (s *Set) settleScript(h Host, plan restarts.Plan, how *Settling) string {
	vars := s.settleVars()
	vars["toplevel"] = how.Toplevel
	vars["settle"] = how.Time.Milliseconds()
	vars["compares"] = how.Compares
	vars["timer"] = how.Timer
	vars["awaits_services"] = plan.AwaitsServices
	for name, lines := range map[string][]string{
		"due":           lists.Map(plan.Due, restarts.Unit.String),
		"dependents":    lists.Map(plan.Dependents, restarts.Unit.String),
		"guarded":       plan.Guarded,
		"failed_before": plan.FailedBefore,
	} {
		vars[name] = strings.Join(lines, "\n")
	}
	for name, units := range map[string][]string{
		"first_reset":       plan.First.Reset,
		"first_restart":     plan.First.Restart,
		"second_reset":      plan.Second.Reset,
		"second_restart":    plan.Second.Restart,
		"start_if_inactive": plan.StartIfInactive,
		"start_anyway":      plan.StartAnyway,
		"to_follow":         plan.Followed(),
		"reported":          plan.Reported(),
		"unsupplied":        how.Unsupplied,
	} {
		vars[name] = strings.Join(units, " ")
	}
	return s.script("settle.sh", vars, h)
}

func (s *Set) settleVars() shell.Vars {
	vars := s.vars()
	vars["spared"] = strings.Join(s.Terms.Spared, " ")
	return vars
}
