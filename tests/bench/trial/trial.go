// Package trial measures one copy of a closure from a rig's deployer to its host.
package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Result is what one copy took.
type Result struct {
	Seconds     float64 // of the copy alone
	Whole       float64 // seconds of the whole command
	Wire        int64   // bytes to the host
	Back        int64   // bytes from the host
	DeployerCPU float64 // seconds, of all processes
	HostCPU     float64
	Peak        int64   // bytes, of the deployer's program itself
	HostPeak    int64   // bytes of private memory of Nix on the host; 0 if not measured
	Load        float64 // of the machine, before
	Failed      string  // why there is nothing of this; empty when there is
}

// Median is the result of the middle time, with the most memory of all.
func Median(all []Result) Result {
	good := slices.DeleteFunc(slices.Clone(all), func(s Result) bool { return s.Failed != "" })
	if len(good) == 0 {
		return append(all, Result{Failed: "not measured"})[0]
	}
	slices.SortFunc(good, func(a, b Result) int { return cmp.Compare(a.Seconds, b.Seconds) })
	m := good[len(good)/2]
	for _, s := range good {
		m.Peak = max(m.Peak, s.Peak)
		m.HostPeak = max(m.HostPeak, s.HostPeak)
	}
	return m
}

// measured runs $command and says how long it took, and the most memory
// that its own process had. Its standard output is kept.
const measured = `
began=$(date +%s.%N)
ticks() { [ -z "$master" ] || cut -d ' ' -f 14,15 /proc/$master/stat; }
set -- $(ticks)
sh -c "exec $command" >/root/bench.out 2>/root/bench.err & pid=$!
while memory=$(grep -s VmHWM /proc/$pid/status); do peak=${memory:-$peak}; sleep 0.05; done
wait $pid; status=$?
ended=$(date +%s.%N)
before="$1 $2"; set -- $before $(ticks)
echo "$status $(echo "$began $ended" | perl -ane 'print $F[1]-$F[0]') $(echo "$peak" | tr -dc 0-9) $(( ${3:-0} + ${4:-0} - ${1:-0} - ${2:-0} ))"
times >/root/bench.times; tail -n 1 /root/bench.times
`

// Copy copies a toplevel in one way, over a relay to the host's sshd or, for [Download], to the cache.
// A copy that fails or takes longer than limit is no error: the result says so.
func Copy(ctx context.Context, r *rig.Rig, relay *rig.Relay, w Way, toplevel string, limit time.Duration) (s Result, err error) {
	load, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return s, err
	}
	_, _ = fmt.Sscan(string(load), &s.Load)
	d, web1 := r.Deployer, r.Host(Host)
	env := fmt.Sprintf("toplevel=%s; export toplevel; command='%s'\n", toplevel, w.command)
	ssh := fmt.Sprintf("ssh -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -p %d", relay.Port)
	runner, toHost, fromHost := d, relay.Sent, relay.Received
	switch {
	case w.onHost:
		runner, toHost, fromHost = web1, relay.Received, relay.Sent
		env += fmt.Sprintf("cache=http://%s:%d; export cache\n", relay.Addr, relay.Port)
	case w.ours:
		env += "cd " + rigworld.Flake + "\n"
		if err := d.WriteFile(ctx, rigworld.Flake+"/pushed", []byte(toplevel), 0o644); err != nil {
			return s, err
		}
		env += fmt.Sprintf("DEPLOY_SSH_NODES='{\"nodes\":{\"web1\":{\"options\":[\"Port=%d\",\"StrictHostKeyChecking=no\"]}}}'; export DEPLOY_SSH_NODES\n", relay.Port)
	case w.connects:
		env += fmt.Sprintf("export NIX_SSHOPTS='%s -o HostName=127.0.0.1'\n", strings.TrimPrefix(ssh, "ssh "))
	default:
		compression := "no"
		if w.compressed {
			compression = "yes"
		}
		if _, err := d.Sh(ctx, fmt.Sprintf("%s -o Compression=%s -M -S /root/bench.ctl -f -N root@127.0.0.1 2>/dev/null", ssh, compression)); err != nil {
			return s, err
		}
		defer func() {
			_, _ = d.Sh(context.WithoutCancel(ctx), "ssh -S /root/bench.ctl -O exit root@127.0.0.1 2>/dev/null; rm -f /root/bench.ctl")
		}()
		env += "NIX_SSHOPTS='-S /root/bench.ctl'; export NIX_SSHOPTS; master=$(ssh -S /root/bench.ctl -O check root@127.0.0.1 2>&1 | tr -dc 0-9)\n"
	}
	sent, back, cpu := toHost(), fromHost(), hostCPU(ctx, web1)
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	out, err := runner.Run(limited, rig.Cmd{Args: []string{"bash", "-c", env + measured}})
	if err != nil {
		if errors.Is(limited.Err(), context.DeadlineExceeded) && ctx.Err() == nil {
			s.Failed = fmt.Sprintf("> %.0f", limit.Seconds())
			return s, nil
		}
		return s, err
	}
	fields := strings.Fields(out.Stdout)
	if len(fields) != 6 || fields[0] != "0" {
		said, _ := runner.ReadFile(ctx, "/root/bench.err")
		s.Failed = strings.ReplaceAll(fmt.Sprintf("failed: %s %s", out.Stdout, said), "\n", " ")
		return s, nil
	}
	s.Wire, s.Back, s.HostCPU = toHost()-sent, fromHost()-back, hostCPU(ctx, web1)-cpu
	s.Seconds, _ = strconv.ParseFloat(fields[1], 64)
	s.Whole = s.Seconds
	if !w.onHost {
		ticks, _ := strconv.ParseFloat(fields[3], 64) // the command's own times leave out ssh's master
		s.DeployerCPU = minutes(fields[4]) + minutes(fields[5]) + ticks/100
		kib, _ := strconv.ParseInt(fields[2], 10, 64)
		s.Peak = kib << 10
	}
	if w.ours {
		records, err := d.ReadFile(ctx, "/root/bench.out")
		if err != nil {
			return s, err
		}
		if s.Seconds, err = copyPhase(records); err != nil {
			return s, err
		}
	}
	_, err = web1.Sh(ctx, "nix-store --check-validity "+toplevel)
	return s, err
}
