package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// twoOperators deploys two systems to the same hosts, the second one at a random moment of the first. There is no other fault,
// so both must end well on each host, one after the other.
func (g *group) twoOperators(ctx context.Context, first []*deploy) error {
	type operator struct {
		deploys []*deploy
		after   time.Duration
		out     rig.Result
	}
	second := g.nextRound(two)
	both := []*operator{{deploys: first}, {deploys: second, after: time.Duration(g.random.Float64() * float64(cmp.Or(g.usual[plain], g.usual[beside])))}}
	g.begun.Add(int64(len(first) + len(second)))
	for i, d := range second {
		d.serial = first[i].serial // they share the secret's file
	}
	if _, err := g.rig.Deployer.Run(ctx, rig.Cmd{Args: []string{"sh"}, Stdin: strings.NewReader(writeSecrets(first))}); err != nil {
		return err
	}
	if err := each(ctx, both, func(o *operator, ctx context.Context) (err error) {
		pause(ctx, o.after)
		o.out, err = g.call(ctx, o.deploys, "--lock-attempts 240")
		return err
	}); err != nil {
		return err
	}
	wrong := append(takeResults(first, both[0].out), takeResults(second, both[1].out)...)
	if err := g.look(ctx, second); err != nil {
		return err
	}
	for i, t := range g.targets {
		earlier, later := first[i], second[i]
		if earlier.wanted(t.seen.Runs) {
			earlier, later = later, earlier
		}
		t.past.follow(earlier)
		t.past.follow(later)
		pool, err := g.rig.Deployer.Sh(ctx, "tail -n 4 /root/soak/pool-"+t.Name)
		if err != nil {
			return err
		}
		for _, lie := range judgeTwo(first[i], second[i], t.seen, strings.Fields(pool)) {
			wrong = append(wrong, fmt.Sprintf("%s: %s\n%v\n%v\n%s", t.Name, lie, first[i], second[i], pool))
		}
	}
	g.tally.add(first)
	g.tally.add(second)
	return g.report(wrong, rig.Result{Stdout: both[0].out.Stdout + both[1].out.Stdout, Stderr: both[0].out.Stderr + both[1].out.Stderr})
}

// judgeTwo returns the promises that two deploys of one host have broken. pool has the words of its last four changes there.
func judgeTwo(a, b *deploy, after state, pool []string) (broken findings) {
	if b.wanted(after.Runs) {
		a, b = b, a // a has the last word
	}
	must := broken.unless
	must(a.good() && b.good(), "a deploy has failed because of the other one")
	must(len(pool) == 8 && b.wanted(pool[1]) && b.wanted(pool[3]) && a.wanted(pool[5]) && a.wanted(pool[7]) && after.InPool,
		"the steps of one deploy have come between those of the other")
	must(a.wanted(after.Runs) && a.wanted(after.Boots) && a.wanted(after.Profile) && a.wanted(after.Dumped), "the host doesn't run and boot the later system")
	must(after.Active && after.Started == fmt.Sprintf("%d %s", a.round, a.serial) && !after.Open, "the service doesn't run with its secret, or steps are open")
	return broken
}
