package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

//go:embed bare.sh
var bareScript string

// way is a command that deploys.
type way struct {
	name    string
	command []string
	// check runs the script that follows it on each machine that must have the edit afterwards.
	check []string
}

// installed leaves out the tools that the PATH doesn't lead to.
func installed(ways ...way) []way {
	return slices.DeleteFunc(ways, func(w way) bool {
		_, err := exec.LookPath(w.command[0])
		if err != nil {
			fmt.Fprintf(os.Stderr, "leaving out %s: %v\n", w.name, err)
		}
		return err != nil
	})
}

// oneHost prints the table for one host. All ways reach it over a link that delays packets by the round trip.
func (b *bench) oneHost(ctx context.Context, flake, name, host string, cases []benchCase) error {
	check := []string{"ssh", "--", host}
	rebuild := []string{"nixos-rebuild", "switch", "--flake", flake + "#" + name, "--target-host", host}
	apply := []string{"apply", flake, "--on", name, "--target-host", host}
	ways := []way{{"deploy-ssh", append([]string{b.program}, apply...), check}}
	if b.other != "" {
		ways = append(ways, way{"the other program", append([]string{b.other}, apply...), check})
	}
	known := map[string]way{
		"bare":      {"the bare commands", []string{"sh", "-c", bareScript, "bare.sh", flake, name, host}, check},
		"rebuild":   {"nixos-rebuild", rebuild, check},
		"no-reexec": {"nixos-rebuild --no-reexec", append(slices.Clip(rebuild), "--no-reexec"), check},
	}
	for _, method := range b.methods {
		w, isKnown := known[method]
		if !isKnown {
			return fmt.Errorf("the method %q: want bare, rebuild or no-reexec", method)
		}
		ways = append(ways, installed(w)...)
	}
	address, keyName, err := resolve(ctx, host)
	if err != nil {
		return err
	}
	var rows []row
	for _, c := range cases {
		r, err := b.compareOverLink(ctx, c, ways, address, keyName)
		if err != nil {
			return err
		}
		rows = append(rows, r)
	}
	printTimes(os.Stdout, ways, rows)
	return nil
}

// compareOverLink measures one case over a link with its round trip.
func (b *bench) compareOverLink(ctx context.Context, c benchCase, ways []way, address, keyName string) (r row, err error) {
	link, err := rig.Delay(ctx, c.trip)
	if err != nil {
		return row{}, err
	}
	defer func() { err = errors.Join(err, link.Close()) }()
	relay, err := link.RelayTo(ctx, address, rig.LinkSpec{})
	if err != nil {
		return row{}, err
	}
	defer func() { err = errors.Join(err, relay.Close()) }()
	options := fmt.Sprintf("NIX_SSHOPTS=-o HostName=%s -o Port=%d -o HostKeyAlias=%s", relay.Addr, relay.Port, keyName)
	return b.compare(ctx, c, ways, options)
}

// resolve asks ssh for the address of a host, and for the name under which known_hosts has its key.
func resolve(ctx context.Context, host string) (address, keyName string, err error) {
	out, err := exec.CommandContext(ctx, "ssh", "-G", "--", host).Output()
	if err != nil {
		return "", "", fmt.Errorf("ssh -G %s: %w", host, err)
	}
	settings := map[string]string{}
	for line := range strings.Lines(string(out)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		settings[key] = value
	}
	if settings["proxyjump"]+settings["proxycommand"] != "" {
		return "", "", fmt.Errorf("the relay can't reach %s through a proxy of ssh", host)
	}
	if keyName = settings["hostname"]; settings["port"] != "22" {
		keyName = "[" + keyName + "]:" + settings["port"]
	}
	return net.JoinHostPort(settings["hostname"], settings["port"]), cmp.Or(settings["hostkeyalias"], keyName), nil
}
