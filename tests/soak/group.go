package main

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const (
	// confirm and limits are shorter than the program's own, so that faults reach them.
	confirm = 20 * time.Second
	limits  = "--keepalive-timeout 8s --reconnect-timeout 10s --login-timeout 15s"
	// patience is how long a run may take, and a host to come to rest.
	patience = 5 * time.Minute
)

//go:embed state.sh
var stateScript string

//go:embed age.sh
var ageScript string

// target is a host, and the deployer's only way to it.
type target struct {
	*rig.Host
	kind  rig.Kind
	relay *rig.Relay
	// seen is what the oracle has last read.
	seen state
	past past
}

// group is hosts that are deployed together, one round after the other.
type group struct {
	*soak
	targets []*target
	random  *rand.Rand
	round   int
	// usual is how long the last deploy of each way took without a fault. Faults are spread over that time.
	usual map[way]time.Duration
}

// calm plays three rounds without faults, which don't count. The first one removes what has expired. The second one removes
// the generations that the first has kept as a way back. The third follows a garbage collection, and removes the stamps of
// the systems and profiles that are gone.
func (g *group) calm(ctx context.Context) error {
	for _, text := range []string{ageScript, ":", dropOldProfiles + "; nix-store --gc"} {
		if err := each(ctx, g.targets, func(t *target, ctx context.Context) error {
			if err := t.rest(ctx); err != nil {
				return err
			}
			return script(text)(ctx, t)
		}); err != nil {
			return err
		}
		if err := g.apply(ctx, g.nextRound(beside), "--keep-generations 1"); err != nil {
			return err
		}
	}
	return nil
}

// storm plays rounds with faults until the soak has its deploys.
func (g *group) storm(ctx context.Context) error {
	var deploys []*deploy
	for g.begun.Load() < int64(g.deploys) {
		if deploys = g.retries(deploys); len(deploys) == 0 {
			if deploys = g.nextRound(g.chooseWay()); deploys[0].way == two {
				if err := g.twoOperators(ctx, deploys); err != nil {
					return err
				}
				deploys = nil
				continue
			}
			g.chooseFaults(deploys)
			if err := g.swapAddresses(ctx, deploys); err != nil {
				return err
			}
		}
		if n := int(g.begun.Add(int64(len(deploys)))); n/100 != (n-len(deploys))/100 {
			fmt.Fprintf(g.log, "%s: %d deploys have begun\n", time.Now().Format(time.TimeOnly), n)
		}
		options := ""
		if g.round%5 == 0 && deploys[0].way != rollback {
			options = "--keep-generations 1"
		}
		if err := g.apply(ctx, deploys, options); err != nil {
			return err
		}
		g.tally.add(deploys)
	}
	return nil
}

// nextRound is a deploy of a new system and a new secret for each host. A rollback is to take neither.
func (g *group) nextRound(w way) (deploys []*deploy) {
	g.round++
	for _, t := range g.targets {
		deploys = append(deploys, &deploy{target: t, way: w, round: g.round, serial: fmt.Sprintf("%s-%d", t.Name, g.round)})
	}
	return deploys
}

// retries repeats the deploys that did not end well, after every other run. A broken host is still broken for half of them.
func (g *group) retries(ended []*deploy) (again []*deploy) {
	if g.random.IntN(2) == 0 {
		return nil
	}
	for _, d := range ended {
		if d.good() || d.way == rollback && g.busy() {
			continue
		}
		next := &deploy{target: d.target, way: d.way, round: d.round, serial: d.serial, retry: true}
		if d.fault.set != "" && g.random.IntN(2) == 0 {
			next.fault = d.fault
		}
		again = append(again, next)
	}
	return again
}

// chooseFaults gives some deploys a fault and its moment. A signal hits all nodes of the run.
func (g *group) chooseFaults(deploys []*deploy) {
	for _, d := range deploys {
		if g.random.IntN(100) >= g.percent {
			continue
		}
		possible := slices.DeleteFunc(slices.Clone(g.faults), func(f fault) bool { return !f.fits(d.way) })
		if len(possible) == 0 {
			return
		}
		possible = g.favourLate(possible)
		usual := cmp.Or(g.usual[d.way], g.usual[beside])
		d.fault, d.moment = possible[g.random.IntN(len(possible))], time.Duration(g.random.Float64()*float64(usual))
		if d.fault.signal != "" {
			for _, other := range deploys {
				other.fault, other.moment = d.fault, d.moment
			}
			return
		}
	}
}

// apply runs the program once, with the faults of the deploys, and has the oracle judge each.
func (g *group) apply(ctx context.Context, deploys []*deploy, options string) error {
	if err := each(ctx, deploys, (*deploy).prepare); err != nil {
		return err
	}
	running, ended := context.WithCancel(ctx)
	var strikes conc.WaitGroup
	var missed error
	strikes.Go(func() { missed = g.strike(ctx, running, deploys) })
	began := time.Now()
	out, err := g.call(ctx, deploys, options)
	ended()
	strikes.Wait()
	if err := errors.Join(err, missed); err != nil {
		return fmt.Errorf("%w\n%s%s%s", err, out.Stdout, out.Stderr, describeHosts(ctx, deploys))
	}

	wrong := takeResults(deploys, out)
	if err := g.look(ctx, deploys); err != nil {
		return err
	}
	for _, d := range deploys {
		// In lockstep a node waits for the faults of the others.
		if d.fault.name == "" && d.good() && !d.retry && (!d.way.hasStopRule() || !slices.ContainsFunc(deploys, (*deploy).hit)) {
			g.usual[d.way] = d.result.Time.Sub(began)
		}
		for _, lie := range d.judge() {
			wrong = append(wrong, fmt.Sprintf("%s: %s\n%v", d.target.Name, lie, d))
		}
		d.target.past.follow(d)
	}
	contradictions, err := g.checkStory(ctx, deploys)
	return errors.Join(err, g.report(append(wrong, contradictions...), out))
}

// describeHosts shows what a run that has not ended may be waiting for, before the rig goes down.
func describeHosts(ctx context.Context, deploys []*deploy) string {
	var text strings.Builder
	for _, d := range deploys {
		limited, cancel := context.WithTimeout(ctx, 30*time.Second)
		out, err := d.target.Sh(limited, "ps -e f -o pid,stat,etime,wchan:20,args; systemctl list-jobs; journalctl -n 40")
		cancel()
		if err != nil {
			out = err.Error()
		}
		fmt.Fprintf(&text, "\n%s, with the fault %q:\n%s", d.target.Name, d.fault.name, out)
	}
	return text.String()
}

// report keeps the output of a run that has findings.
func (g *group) report(wrong []string, out rig.Result) error {
	if len(wrong) == 0 {
		return nil
	}
	dir, err := os.MkdirTemp("", "soak-")
	if err != nil {
		return err
	}
	file := filepath.Join(dir, "run.jsonl")
	for _, text := range wrong {
		g.found(text + "\n  records: " + file)
	}
	return os.WriteFile(file, []byte(out.Stdout+out.Stderr), 0o600)
}

func (g *group) pidFile() string { return "/root/soak/pid-" + g.targets[0].Name }

// writeSecrets is a script for the deployer.
func writeSecrets(deploys []*deploy) (script string) {
	for _, d := range deploys {
		script += fmt.Sprintf("echo %s %s >/root/soak/password-%s\n", d.serial, secretWord, d.target.Name)
	}
	return script
}

// call writes the secrets and runs the program. The script is standard input, so that no secret is in an argument.
func (g *group) call(ctx context.Context, deploys []*deploy, options string) (rig.Result, error) {
	script, round := "", deploys[0].round
	if deploys[0].way != two { // the other operator may be reading them
		script, round = writeSecrets(deploys), g.round
	}
	script += fmt.Sprintf("echo $$ >%s\nexec env --default-signal=INT SOAK_PID=$$ deploy-ssh %s %s --json -p 0 %s %s",
		g.pidFile(), deploys[0].way.command(round), deploys[0].way.nodeMap(round), limits, options)
	return g.runOn(ctx, deploys, script)
}

// runOn runs a script whose last command is a call of the program, for the nodes of these deploys.
func (g *group) runOn(ctx context.Context, deploys []*deploy, script string) (rig.Result, error) {
	nodes := map[string]map[string]any{}
	for _, d := range deploys {
		t := d.target
		nodes[t.Name] = t.kind.Settings(fmt.Sprint("Port=", t.relay.Port))
		nodes[t.Name]["host"] = t.relay.Addr
		script += " --on " + t.Name
	}
	settings, err := json.Marshal(map[string]any{"nodes": nodes})
	if err != nil {
		return rig.Result{}, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("the run has not ended after %v", patience))
	defer cancel()
	return g.rig.Deployer.Run(ctx, rig.Cmd{
		Args: []string{"sh"}, Stdin: strings.NewReader(script + " </dev/null\n"), Dir: rigworld.Flake,
		Env: []string{"DEPLOY_SSH_NODES=" + string(settings)},
	})
}

// strike causes each fault at its moment, unless the run has ended by then.
func (g *group) strike(ctx, running context.Context, deploys []*deploy) error {
	return each(ctx, deploys, func(d *deploy, ctx context.Context) (err error) {
		if d.fault.strike == nil && d.fault.signal == "" || !pause(running, d.moment) {
			return nil
		}
		d.struck = time.Now()
		if d.fault.strike != nil {
			return d.fault.strike(ctx, d.target)
		}
		if d == deploys[0] {
			_, err = g.rig.Deployer.Sh(ctx, fmt.Sprintf("pkill -%s -x -F %s deploy-ssh; [ $? -le 1 ]", d.fault.signal, g.pidFile()))
		}
		return err
	})
}

// takeResults gives each deploy its result, and returns what is wrong with the run as a whole.
func takeResults(deploys []*deploy, out rig.Result) (wrong []string) {
	if slices.ContainsFunc(secretPatterns(), func(p string) bool { return strings.Contains(out.Stdout+out.Stderr, p) }) {
		wrong = append(wrong, "the output has a secret")
	}
	results := map[string]*report.Result{}
	var records []report.Record
	for line := range strings.Lines(out.Stdout) {
		if !strings.HasSuffix(line, "\n") && deploys[0].fault.signal == "KILL" {
			break // killed in the middle of a record
		}
		var r report.Record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			wrong = append(wrong, fmt.Sprintf("%q is no record: %v", line, err))
		} else if r.Result != nil {
			if results[r.Result.Node] != nil {
				wrong = append(wrong, r.Result.Node+" has two results")
			}
			results[r.Result.Node] = r.Result
		}
		records = append(records, r)
	}
	wrong = append(wrong, takeLateFailures(deploys, records)...)
	good := true
	for _, d := range deploys {
		d.result = results[d.target.Name]
		good = good && d.good() && d.late == nil
	}
	for _, d := range deploys {
		d.otherFailed = slices.ContainsFunc(deploys, func(other *deploy) bool {
			failed := other.late != nil || (!other.good() && !other.stopped())
			return other != d && failed
		})
	}
	if out.Code == 0 && !good || out.Code != 0 && good && deploys[0].fault.signal == "" {
		wrong = append(wrong, fmt.Sprintf("the exit code %d doesn't fit the results", out.Code))
	}
	return wrong
}

// look reads the hosts after a run, and the pool on the deployer. A verdict must still hold when its host has come to
// rest. Without one, every other round goes on at once, so that the next run meets a switch or a way back,
// but not a host that is down for its reboot.
func (g *group) look(ctx context.Context, deploys []*deploy) error {
	pools, err := g.rig.Deployer.Sh(ctx, "cd /root/soak && tail -v -n 1 pool-* || :")
	if err != nil {
		return err
	}
	return each(ctx, deploys, func(d *deploy, ctx context.Context) error {
		t := d.target
		_, last, _ := strings.Cut(pools, "pool-"+t.Name+" <==\n")
		last, _, _ = strings.Cut(last, "\n")
		t.seen.InPool, t.seen.Pooled = !strings.HasPrefix(last, "out"), last
		read := t.read
		if d.definite() || g.round%2 == 0 || d.way == reboot || d.fault.outlastsRollback {
			read = t.rest
		}
		if d.way == reboot && !d.definite() {
			pause(ctx, 3*time.Second) // the request to reboot may be on its way
		}
		err := read(ctx)
		d.after = t.seen
		t.seen.Busy = t.seen.Busy || d.abandoned()
		d.lockedOut = err == nil && d.claimsToBeBack() && !g.canLogIn(ctx, t)
		if err == nil && d.fault.set != "" {
			_, err = t.Sh(ctx, repairLate+repair)
		}
		return err
	})
}

// canLogIn tries plain ssh, past the relay and its faults. The host may still be booting after a power cut.
func (g *group) canLogIn(ctx context.Context, t *target) bool {
	const ssh = "ssh -n -F none -o BatchMode=yes -o ConnectTimeout=10 -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"
	for range 5 {
		if _, err := g.rig.Deployer.Sh(ctx, fmt.Sprintf("timeout 60 %s -p %d %s true", ssh, t.SSHPort, t.Name)); err == nil {
			return true
		}
		pause(ctx, 5*time.Second)
	}
	return false
}

// prepare notes the host's state, and breaks it if the fault says so.
func (d *deploy) prepare(ctx context.Context) (err error) {
	d.before = d.target.seen
	if d.way == rollback {
		d.targets = d.target.past.targets(d.before)
		d.round = d.targets[0]
	}
	if d.fault.set != "" {
		d.struck = time.Now()
		_, err = d.target.Sh(ctx, d.fault.set)
	}
	return err
}

// rest reads the host until no switch and no way back is left.
func (t *target) rest(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("%s is still busy after %v", t.Name, patience))
	defer cancel()
	for {
		if err := t.read(ctx); err != nil || !t.seen.Busy {
			return err
		}
		pause(ctx, time.Second)
	}
}

func (t *target) read(ctx context.Context) error {
	return whenUp(ctx, func(ctx context.Context) error {
		out, err := t.Sh(ctx, stateScript)
		if err != nil {
			return err
		}
		return json.Unmarshal([]byte(out), &t.seen)
	})
}
