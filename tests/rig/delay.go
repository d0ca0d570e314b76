package rig

import (
	"bufio"
	"context"
	_ "embed"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

//go:embed delay.sh
var delayScript string

// The ends of a delayed link have addresses that RFC 2544 reserves for benchmarks.
const nearAddr, farAddr = "198.18.0.1", "198.18.0.2"

// DelayedLink delays packets between the deployer and a network namespace of its own, where relays lead on to the hosts.
// Unlike with [LinkSpec.Latency], TCP notices this delay, so its handshake and slow start cost what they do on a real link.
// A deployer can have one such link at a time.
type DelayedLink struct {
	near, far string // paths of network namespaces; an empty one is our own
	addr      string // where the relays listen
	script    *exec.Cmd
	input     io.Closer
}

// Delay opens a link from the rig's deployer. The caller must close it.
func (r *Rig) Delay(ctx context.Context, roundTrip time.Duration) (*DelayedLink, error) {
	return openLink(ctx, r.keeper.root(r.dir, "net", deployerName), roundTrip)
}

// Delay opens a link from this machine, which needs root unless the round trip is zero. The caller must close it.
func Delay(ctx context.Context, roundTrip time.Duration) (*DelayedLink, error) {
	return openLink(ctx, "", roundTrip)
}

func openLink(ctx context.Context, near string, roundTrip time.Duration) (*DelayedLink, error) {
	if roundTrip == 0 {
		return &DelayedLink{near: near, far: near, addr: loopback}, nil
	}
	network := near
	if network == "" {
		network = networkOf(os.Getpid())
	}
	milliseconds := fmt.Sprint(float64(roundTrip/2) / float64(time.Millisecond))
	// The link ends at Close, so that the script can clean up.
	script := exec.CommandContext(context.WithoutCancel(ctx), "unshare", "--net", "bash", "-c", delayScript, "delay.sh", network, milliseconds, nearAddr, farAddr)
	var said strings.Builder
	script.Stderr = &said
	input, err := script.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := script.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := script.Start(); err != nil {
		return nil, err
	}
	link := &DelayedLink{near: near, far: networkOf(script.Process.Pid), addr: farAddr, script: script, input: input}
	if line, _ := bufio.NewReader(output).ReadString('\n'); line != "ready\n" {
		err := link.Close()
		return nil, fmt.Errorf("delaying packets, which needs root: %v: %s", err, said.String())
	}
	return link, nil
}

func networkOf(pid int) string { return fmt.Sprintf("/proc/%d/ns/net", pid) }

// Relay opens a relay at the link's far end to a port of a rig's host. The caller must close it.
func (l *DelayedLink) Relay(ctx context.Context, target *Host, port int, spec LinkSpec) (*Relay, error) {
	return l.RelayTo(ctx, net.JoinHostPort(target.Addr, strconv.Itoa(port)), spec)
}

// RelayTo opens a relay at the link's far end to HOST:PORT, as the deployer reaches that. The caller must close it.
func (l *DelayedLink) RelayTo(ctx context.Context, target string, spec LinkSpec) (*Relay, error) {
	return openRelayAt(ctx, l.far, l.addr, l.near, target, spec)
}

// Close removes the link.
func (l *DelayedLink) Close() error {
	if l.script == nil {
		return nil
	}
	l.input.Close()
	return l.script.Wait()
}
